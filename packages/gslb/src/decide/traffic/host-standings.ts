import type { DnsEndpointRecord } from "../../resources/dns-endpoint.ts";
import { omitUndefined } from "../../resources/omit-undefined.ts";
import {
  addressFamilies,
  hasTargets,
  noTargets,
  splitFamilies,
  type FamilyTargets,
} from "../address-family.ts";
import { allDownModeOf } from "../host-records.ts";
import type { LocalTargets } from "../strategy.ts";
import { nextServed, standbyServed } from "./all-down.ts";
import { labelledStanding, readFailbackLabels, type FailbackLabels } from "./failback-labels.ts";
import {
  afterEvents,
  afterRecreation,
  delayMsOf,
  isWaitOver,
  reportedWait,
  type FailbackFacts,
  type Outcome,
} from "./failback.ts";
import { needsAddresses } from "./host-report.ts";
import type { Member } from "./members.ts";
import {
  afterHealth,
  isWaiting,
  withPhase,
  type HostReport,
  type HostState,
  type PeerStanding,
  type Standing,
} from "./standing.ts";

/** What the standings of a host's clusters depend on, besides the peers' reports. */
export interface StandingFacts extends FailbackFacts {
  readonly local: LocalTargets;
  /** `undefined` if this cluster has stored nothing about the host. */
  readonly state: HostState | undefined;
  /** The host's previous address records. */
  readonly stored: readonly DnsEndpointRecord[];
}

/** Keeps a report within a few kilobytes. */
const addressesPerFamilyMax = 100;

/** Gives each cluster its standing before the decision: the published one, or else one from what this cluster knows. */
export function withStandings(members: readonly Member[], facts: StandingFacts): readonly Member[] {
  const labels = readFailbackLabels(facts.stored);
  const withPeers = members.map((member) =>
    member.contact === "self"
      ? member
      : { ...member, standing: peerStanding(member, { members, labels }, facts) },
  );
  return withPeers.map((member) =>
    member.contact === "self"
      ? { ...member, standing: ownStanding(member, { members: withPeers, labels }, facts) }
      : member,
  );
}

/** Updates the standings that this cluster decides, after the decision. */
export function afterDecision(outcome: Outcome, facts: StandingFacts): readonly Member[] {
  const { members, picked } = outcome;
  if (!areAllKnown(members)) return members;
  return members.map((member) => {
    if (member.contact !== "self" && member.standing.isObserved !== true) return member;
    let { standing } = member;
    if (isWaitOver(member, outcome, facts)) standing = withPhase(standing, "steady", facts.now);
    if (facts.policy.whenAllDown?.mode === "last-healthy")
      standing = { ...standing, served: nextServed(member, members, picked) };
    return { ...member, standing };
  });
}

/** What to store. Until every peer has been queried, a host without stored state gets none, so that it can still inherit some. */
export function stateOf(members: readonly Member[], facts: StandingFacts): HostState | undefined {
  const { state, policy, fleet, local, now } = facts;
  if (delayMsOf(policy) === undefined && !needsAddresses(policy)) return undefined;
  if (!areAllKnown(members) && (state === undefined || readFailbackLabels(facts.stored)?.isLegacy === true))
    return state;
  const { phase, since, served } = selfIn(members).standing;
  const own = omitUndefined({ phase, since, served });
  const peers = members.flatMap(({ geoTag, contact, standing }) => {
    const isKept = standing.isObserved === true || contact === "lost" || contact === "unknown";
    const { isObserved: _, ...known } = omitUndefined(standing);
    return isKept && Object.keys(known).length > 0 ? [[geoTag, omitUndefined(standing)] as const] : [];
  });
  const isDeleted = local.isPeerOnly === true || (state?.deletedAt !== undefined && !areAllKnown(members));
  return {
    own,
    event: fleet.events?.at(-1)?.number ?? state?.event ?? 0,
    ...(isDeleted && phase !== undefined && { deletedAt: state?.deletedAt ?? now }),
    ...(peers.length > 0 && { peers: Object.fromEntries(peers) }),
  };
}

/** This cluster's standing, and the waits that it keeps for peers that cannot publish their own. */
export function reportOf(members: readonly Member[]): HostReport {
  const waits = members.flatMap(({ geoTag, contact, serves, standing }) => {
    const isKeptHere = standing.isObserved === true || (contact === "lost" && serves);
    return isKeptHere && isWaiting(standing) ? [[geoTag, standing.since ?? 0] as const] : [];
  });
  return { ...selfIn(members).standing, waits: Object.fromEntries(waits) };
}

/** The addresses of a host's previous answer, unless they were never healthy: fallback addresses, or no operator's records. */
export function previousAnswer(stored: readonly DnsEndpointRecord[]): readonly string[] {
  return stored.flatMap((record) => {
    const wasHealthy = [undefined, "last-healthy"].includes(allDownModeOf(record));
    return record.labels?.["strategy"] !== undefined && wasHealthy ? (record.targets ?? []) : [];
  });
}

interface Context {
  readonly members: readonly Member[];
  readonly labels: FailbackLabels | undefined;
}

function ownStanding(self: Member, context: Context, facts: StandingFacts): Standing {
  const { policy, local, state } = facts;
  const addresses = local.addresses ?? local.targets;
  const lastHealthy = policy.whenAllDown?.mode === "last-healthy";
  return {
    ...ownPhase(self, context, facts),
    ...(lastHealthy && {
      served: state === undefined ? inheritedServed(addresses, facts) : state.own.served,
    }),
    ...(needsAddresses(policy) && { addresses: limited(addresses), lacksBackend: local.lacksBackend }),
  };
}

function ownPhase(self: Member, context: Context, facts: StandingFacts): Standing {
  const { policy, local, state, now } = facts;
  const { members, labels } = context;
  const delayMs = delayMsOf(policy);
  if (delayMs === undefined) return {};
  const { phase, since } = state?.own ?? {};
  const isStored = phase !== undefined && labels?.isLegacy !== true;
  let standing: Standing = isStored ? { phase, since } : inheritedPhase(self, context, facts);
  if (state?.deletedAt !== undefined) {
    if (local.isPeerOnly === true || !areAllKnown(members)) return standing;
    standing = afterRecreation({ ...self, standing }, members, now);
  }
  // Events from before the host had a delay do not concern it.
  const seen = isStored ? (state?.event ?? 0) : labels === undefined ? Infinity : 0;
  standing = afterEvents({ ...self, standing }, { members, seen }, facts);
  return afterHealth(standing, { serves: self.serves, delayMs, now });
}

/** The phase of a cluster that has none stored: it was upgraded, lost its state, or the host has just got its delay. */
function inheritedPhase(self: Member, context: Context, facts: StandingFacts): Standing {
  const { fleet, local } = facts;
  const wait = reportedWait(self.geoTag, context.members);
  if (wait !== undefined && local.isPeerOnly !== true)
    return wait.since === 0
      ? { phase: "failed" }
      : { phase: "waiting", since: onOwnClock(wait.since, wait.by, facts) };
  const standing = local.isPeerOnly === true ? {} : earlierPhase(self, context, facts);
  // Under 0.2.0, only its peers know when a cluster came back from a crash.
  const { ownOutageEnd = 0 } = fleet;
  const { labels } = context;
  const hasCrashed =
    labels?.isLegacy === true && ownOutageEnd > Math.max(labels.settledAt, standing.since ?? 0);
  return hasCrashed && standing.phase !== undefined && standing.phase !== "failed"
    ? { phase: "waiting", since: ownOutageEnd }
    : standing;
}

function earlierPhase(member: Member, { members, labels }: Context, { stored }: StandingFacts): Standing {
  if (labels !== undefined) return labelledStanding(member, members, labels);
  // The delay is often added during an outage, to keep traffic from returning at once.
  const hasGslb = member.views.every(({ carried }) => carried !== false);
  return hasGslb && previousAnswer(stored).length > 0 ? { phase: "steady" } : {};
}

function inheritedServed(addresses: FamilyTargets, { stored }: StandingFacts): number | undefined {
  const previous = previousAnswer(stored);
  if (previous.length === 0) return undefined;
  const wasAnswered = [...addresses.A, ...addresses.AAAA].some((address) => previous.includes(address));
  return wasAnswered ? standbyServed + 1 : standbyServed;
}

function peerStanding(peer: Member, context: Context, facts: StandingFacts): PeerStanding {
  const { policy, state, now } = facts;
  const { geoTag, contact, report } = peer;
  const kept = state?.peers?.[geoTag];
  const delayMs = delayMsOf(policy);
  if (contact === "unknown") return kept ?? {};
  const published = report && publishedStanding(peer, report, facts);
  if (contact === "reachable" && published !== undefined) return published;
  const last = contact === "lost" && kept?.isObserved !== true ? (kept ?? published) : undefined;
  if (last === undefined) return observedStanding(peer, context, facts);
  // The peer cannot publish the end of its wait, so count down the remainder.
  const isOver = last.phase === "waiting" && (last.since ?? now) + (delayMs ?? 0) <= now;
  return isOver ? withPhase(last, "steady", now) : last;
}

function publishedStanding({ geoTag }: Member, report: HostReport, facts: StandingFacts): Standing {
  const { phase, since, served, addresses = noTargets, lacksBackend } = report;
  return {
    phase,
    since: since && onOwnClock(since, geoTag, facts),
    served,
    addresses: hasTargets(addresses) ? limited(addresses) : undefined,
    lacksBackend,
  };
}

/** Runs a cluster's own rules on what can be seen of a peer that publishes no standing. */
function observedStanding(peer: Member, context: Context, facts: StandingFacts): PeerStanding {
  const { policy, state, now } = facts;
  const kept = state?.peers?.[peer.geoTag];
  const delayMs = delayMsOf(policy);
  let standing: Standing = {};
  if (delayMs !== undefined) {
    const isStored = kept?.phase !== undefined && context.labels?.isLegacy !== true;
    const before = isStored ? { phase: kept.phase, since: kept.since } : earlierPhase(peer, context, facts);
    const seen = state?.event ?? Infinity;
    const requests = {
      ...facts.fleet,
      events: facts.fleet.events?.filter(({ kind }) => kind === "failback"),
    };
    standing = afterEvents(
      { ...peer, standing: before },
      { ...context, seen },
      { ...facts, fleet: requests },
    );
    standing = afterHealth(standing, { serves: peer.serves, delayMs, now });
  }
  if (!needsAddresses(policy)) return { ...standing, isObserved: true };
  const before = state === undefined ? inheritedAnswer(peer, context, facts) : kept;
  return {
    ...standing,
    served: before?.served,
    addresses: observedAddresses(peer, before?.addresses),
    isObserved: true,
  };
}

/** Meridian 0.2.0 stores the last healthy addresses without their cluster. They are kept under the first observed peer. */
function inheritedAnswer(
  { geoTag }: Member,
  { members }: Context,
  { stored, local }: StandingFacts,
): Standing {
  const first = members.find(({ contact, report }) => contact !== "self" && report === undefined);
  if (first?.geoTag !== geoTag || !stored.some((record) => allDownModeOf(record) === "last-healthy"))
    return {};
  const own = local.addresses ?? local.targets;
  const others = previousAnswer(stored).filter((address) => ![...own.A, ...own.AAAA].includes(address));
  return others.length === 0 ? {} : { served: standbyServed + 1, addresses: splitFamilies(others).targets };
}

/** A peer's last healthy targets. It has none once it reports that it has no Gslb. */
function observedAddresses(
  { serves, views }: Member,
  before: FamilyTargets | undefined,
): FamilyTargets | undefined {
  if (!serves) return views.some(({ carried }) => carried === false) ? undefined : before;
  const servedAt = Math.max(...views.map(({ targets, asOf = 0 }) => (targets.length > 0 ? asOf : 0)));
  const [A = [], AAAA = []] = addressFamilies.map((family) => {
    const view = views.find((each) => each.family === family);
    // A polled peer's families arrive one by one, so the other one may be about to go too.
    const mayBeFailing =
      view?.carried === undefined && view?.targets.length === 0 && (view.asOf ?? 0) >= servedAt;
    return mayBeFailing ? before?.[family] : view?.targets;
  });
  return limited({ A, AAAA });
}

function onOwnClock(time: number, geoTag: string, { fleet }: StandingFacts): number {
  return time - (fleet.clockOffsets?.[geoTag] ?? 0);
}

function limited({ A, AAAA }: FamilyTargets): FamilyTargets {
  return {
    A: A.toSorted().slice(0, addressesPerFamilyMax),
    AAAA: AAAA.toSorted().slice(0, addressesPerFamilyMax),
  };
}

function areAllKnown(members: readonly Member[]): boolean {
  return members.every(({ contact }) => contact !== "unknown");
}

function selfIn(members: readonly Member[]): Member {
  return members.find(({ contact }) => contact === "self")!;
}
