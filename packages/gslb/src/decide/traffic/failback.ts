import { ownField } from "@meridian/kube";
import { canonicalName } from "../../names/dns-name.ts";
import { isSameTag } from "../../names/geo-tag.ts";
import { isEligible } from "../../policy/only-clusters.ts";
import type { PublishedPolicy } from "../../policy/published-policy.ts";
import { overlaps } from "../../text/overlaps.ts";
import type { Deferral } from "../decision.ts";
import { mayServeUnseen, selfIn, type Member } from "./members.ts";
import { isWaiting, withPhase, type Standing } from "./standing.ts";
import { activeDrains, drainDeferral, effectiveDrains, type TrafficState } from "./traffic-state.ts";

/** What the rules of the failback delay read. */
export interface FailbackFacts {
  readonly host: string;
  readonly policy: PublishedPolicy;
  readonly fleet: TrafficState;
  /** Wall-clock milliseconds. */
  readonly now: number;
}

/** Clusters that recover within this time of each other are used in order, not in the order of their recoveries. */
export const simultaneousMs = 2_000;
/** How long a waiting cluster can serve in place of a standby whose Gslb was deleted, before that counts as a failback. */
export const reapplyMs = 30_000;

/** How long a recovered cluster waits. A slow start follows a wait, so it has a nominal one if there is no failback delay. */
export function delaySecondsOf(policy: PublishedPolicy | undefined): number | undefined {
  return policy?.failbackDelaySeconds ?? (policy?.slowStartSeconds === undefined ? undefined : 1);
}

/** `Infinity` if the failback is manual, and `undefined` if a recovered cluster does not wait. */
export function delayMsOf(policy: PublishedPolicy): number | undefined {
  const seconds = delaySecondsOf(policy);
  if (seconds === undefined) return undefined;
  return policy.isFailbackManual === true ? Infinity : seconds * 1000;
}

/** The clusters that are drained or flapping. Both are used only after those that wait for a failback. */
export function fleetDeferrals({ host, policy, fleet, now }: FailbackFacts): readonly Deferral[] {
  // A threshold means that short outages change nothing, however many there are.
  const flapping = policy.splitBrainThresholdSeconds === 0 ? fleet.flapping : [];
  return [
    ...effectiveDrains(activeDrains(fleet, host, now)).map(drainDeferral),
    ...flapping.map((geoTag): Deferral => ({
      geoTag,
      rule: "Flapping",
      text: "has been unreachable repeatedly",
    })),
  ];
}

/** Applies this cluster's recoveries and the failback requests that are newer than the event `seen`, in order. */
export function afterEvents(
  self: Member,
  { members, seen }: { readonly members: readonly Member[]; readonly seen: number },
  facts: FailbackFacts,
): Standing {
  const { host, policy, fleet, now } = facts;
  let { standing } = self;
  for (const event of fleet.events ?? []) {
    if (event.number <= seen || standing.phase === undefined || standing.phase === "failed") continue;
    if (event.kind === "failback") {
      const isNamed = event.hosts?.includes(canonicalName(host)) ?? true;
      const isKnown = (standing.since ?? 0) <= (event.knownUntil ?? Infinity);
      if (isNamed && isKnown) standing = withPhase(standing, "steady", now);
    } else if (event.outageSeconds >= policy.splitBrainThresholdSeconds) {
      // A cluster that was cut off kept serving. If it waited although no standby replaced it, the cut could end the
      // delay of a more preferred cluster.
      if (!event.wasCutOff || members.some((other) => other.rank > self.rank && takesTraffic(other, facts)))
        standing = withPhase(standing, "waiting", now);
    }
  }
  return standing;
}

/** A Gslb that is applied again has failed if another cluster took its traffic meanwhile. */
export function afterRecreation(
  { standing }: Member,
  members: readonly Member[],
  facts: FailbackFacts,
): Standing {
  const isReplaced = members.some((other) => other.contact !== "self" && takesTraffic(other, facts));
  return isReplaced && standing.phase !== undefined ? withPhase(standing, "failed", facts.now) : standing;
}

/**
 * Defers the healthy clusters that are held back, if one of them is preferred to a healthy one that is not. It defers all
 * of them, or the last would overtake the first whenever that standby is avoided for another reason.
 */
export function failbackDeferrals(members: readonly Member[], facts: FailbackFacts): readonly Deferral[] {
  const { policy } = facts;
  if (policy.failbackDelaySeconds === undefined) return [];
  const waits = (member: Member): boolean => isWaiting(member.standing) || waitsElsewhere(member, members);
  const isHeldBack = (member: Member): boolean => waits(member) || isReturning(member, facts);
  const healthy = members.filter(({ serves }) => serves);
  const heldBack = healthy.filter(isHeldBack);
  const firstRank = Math.min(...heldBack.map(({ rank }) => rank));
  if (!healthy.some((other) => other.rank > firstRank && !isHeldBack(other))) return [];
  return heldBack.map((member): Deferral => {
    const text = waits(member)
      ? waitText(policy)
      : "has not yet reported whether its outage starts the failback delay";
    return { geoTag: member.geoTag, rule: "FailbackDelay", text, until: endOf(member.standing, policy) };
  });
}

function waitText({ isFailbackManual, failbackDelaySeconds }: PublishedPolicy): string {
  return isFailbackManual === true
    ? "waits for a manual failback"
    : `must stay healthy for the failback delay of ${failbackDelaySeconds} s`;
}

/** When a wait ends by itself. */
function endOf({ since }: Standing, policy: PublishedPolicy): number | undefined {
  const end = (since ?? Infinity) + (delayMsOf(policy) ?? Infinity);
  return end === Infinity ? undefined : end;
}

/** The times at which the waits that this cluster times may end. A reachable peer publishes the end of its own. */
export function waitDeadlines(members: readonly Member[], policy: PublishedPolicy): readonly number[] {
  return members.flatMap(({ contact, standing }) => {
    if (standing.since === undefined || (contact === "reachable" && standing.isObserved !== true)) return [];
    return [standing.since + simultaneousMs, standing.reapplyBy ?? 0, endOf(standing, policy) ?? 0];
  });
}

/** What a decision shows about the waits. */
export interface Outcome {
  readonly members: readonly Member[];
  /** The geo tags of the clusters that are answered. */
  readonly picked: readonly string[];
  /** The addresses that were answered before. */
  readonly previous: readonly string[];
}

/** Whether a wait is pointless now, because traffic would only move a second time when it ends. */
export function isWaitOver(member: Member, outcome: Outcome, facts: FailbackFacts): boolean {
  const { members, picked } = outcome;
  const { phase, since = 0 } = member.standing;
  if (phase !== "waiting") return false;
  if (facts.now < since + simultaneousMs && !isFirstToRecover(member, members, facts.policy)) return false;
  if (picked.includes(member.geoTag))
    return members.every(
      (other) => other.rank <= member.rank || !mayServeElsewhere(other, { ...outcome, since }, facts),
    );
  const serving = members.filter(({ geoTag, standing }) => picked.includes(geoTag) && !isWaiting(standing));
  // Standbys of equal rank share the traffic.
  if (serving.some(({ rank }) => rank === member.rank)) return true;
  // A manual wait would otherwise keep a standby out of its place in the order indefinitely.
  return facts.policy.isFailbackManual === true && serving.some(({ rank }) => rank < member.rank);
}

/** After a total outage, a manual failback leaves the traffic on a standby, however shortly before the primary it recovered. */
function isFirstToRecover(member: Member, members: readonly Member[], policy: PublishedPolicy): boolean {
  const preferred = members.filter(({ rank, contact }) => rank < member.rank && contact !== "lost");
  return policy.isFailbackManual === true && preferred.length > 0 && !preferred.some(({ serves }) => serves);
}

/** Whether this cluster is waiting, but is answered while the Gslb of a standby is deleted. */
export function replacesDeletedStandby({ members, picked, previous }: Outcome): boolean {
  const { geoTag, rank, standing } = selfIn(members);
  const standbys = members.filter((other) => other.rank > rank);
  return (
    standing.phase === "waiting" &&
    picked.includes(geoTag) &&
    standbys.some(mayBeDeleted) &&
    // Traffic that leaves a healthy standby has moved for another reason, such as a drain.
    !standbys.some((other) => other.serves && !mayBeDeleted(other) && overlaps(other.targets, previous))
  );
}

/** A polled peer's report and targets come in separate responses, so it can look steady without targets for a moment. */
function mayBeDeleted({ contact, serves, report }: Member): boolean {
  return report?.isDeleted === true || (contact === "reachable" && report?.phase === "steady" && !serves);
}

/**
 * Whether a cluster may be serving on the other side of a cut, so that only this side has failed back. One that a
 * majority has lost for long is written off, unless its loss is what moved the traffic.
 */
function mayServeElsewhere(
  other: Member,
  outcome: Outcome & { readonly since: number },
  facts: FailbackFacts,
): boolean {
  if (!isEligible(facts.policy.strategy, other.geoTag)) return false;
  if (other.serves && isReturning(other, facts)) return true;
  if (!mayServeUnseen(other)) return false;
  const lostAt = ownField(facts.fleet.isolatedSince, other.geoTag);
  return lostAt === undefined || (lostAt > outcome.since && !cameFromReachable(outcome));
}

function cameFromReachable({ members, picked, previous }: Outcome): boolean {
  const others = members.filter(({ geoTag, contact }) => contact === "lost" || picked.includes(geoTag));
  return previous.length > 0 && !others.some(({ targets }) => overlaps(targets, previous));
}

/** Whether a cluster would get the traffic of another that drops out, before any that is waiting. */
export function takesTraffic(member: Member, facts: FailbackFacts): boolean {
  const isDeferred = fleetDeferrals(facts).some(
    ({ geoTag, share }) => geoTag === member.geoTag && share === undefined,
  );
  return (
    isEligible(facts.policy.strategy, member.geoTag) &&
    (member.serves || mayServeUnseen(member)) &&
    !isWaiting(member.standing) &&
    !isDeferred
  );
}

/** Whether a peer is back from an outage that its standing does not reflect yet. */
export function isReturning({ geoTag, contact }: Member, { policy, fleet }: FailbackFacts): boolean {
  const outageSeconds = ownField(fleet.returning, geoTag);
  return (
    contact === "reachable" &&
    outageSeconds !== undefined &&
    outageSeconds >= policy.splitBrainThresholdSeconds
  );
}

/** A lost cluster waits for as long as any reachable cluster remembers that it does. */
function waitsElsewhere({ geoTag, contact }: Member, members: readonly Member[]): boolean {
  return contact === "lost" && reportedWait(geoTag, members) !== undefined;
}

/** The first reachable peer that holds a cluster back, with the start of the wait on that peer's clock. */
export function reportedWait(
  geoTag: string,
  members: readonly Member[],
): { readonly by: string; readonly since: number } | undefined {
  for (const { geoTag: by, contact, report } of members) {
    const wait = Object.entries(report?.waits ?? {}).find(([tag]) => isSameTag(tag, geoTag));
    if (contact === "reachable" && wait !== undefined) return { by, since: wait[1] };
  }
  return undefined;
}
