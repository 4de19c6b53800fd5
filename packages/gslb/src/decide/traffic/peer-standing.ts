import { ownField } from "@meridian/kube";
import {
  addressFamilies,
  hasTargets,
  noTargets,
  splitFamilies,
  type FamilyTargets,
} from "../../names/address-family.ts";
import { needsAddresses, type HostReport } from "../../protocol/host-report.ts";
import { parsePublishedPolicy } from "../../protocol/policy-text.ts";
import { allDownModeOf } from "../host-records.ts";
import { peerHasGslb, type PeerView } from "../peer-view.ts";
import { standbyServed } from "./all-down.ts";
import { afterEvents, delayMsOf, delaySecondsOf } from "./failback.ts";
import type { Member } from "./members.ts";
import {
  type StandingFacts,
  type StandingContext,
  previousAnswer,
  earlierPhase,
  onOwnClock,
  limited,
} from "./standing-facts.ts";
import { afterHealth, withPhase, type PeerStanding, type Standing } from "./standing.ts";

/** A peer's standing: the one that it publishes, its last one if it is lost, or else one from watching it. */
export function peerStanding(peer: Member, context: StandingContext, facts: StandingFacts): PeerStanding {
  const { policy, state, now } = facts;
  const { geoTag, contact, report } = peer;
  const kept = ownField(state?.peers, geoTag);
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
  const { phase, since, served, share, addresses = noTargets, lacksBackend } = report;
  return {
    phase,
    since: since && onOwnClock(since, geoTag, facts),
    served,
    ...(share !== undefined && { share }),
    addresses: hasTargets(addresses) ? limited(addresses) : undefined,
    lacksBackend,
  };
}

/** Runs a cluster's own rules on what can be seen of a peer that publishes no standing. */
function observedStanding(peer: Member, context: StandingContext, facts: StandingFacts): PeerStanding {
  const { policy, state, now } = facts;
  const kept = ownField(state?.peers, peer.geoTag);
  const delayMs = delayMsOf(policy);
  let standing: Standing = {};
  if (delayMs !== undefined && !isViewBehind(peer, facts)) {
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
    standing = afterHealth(standing, { serves: peer.serves, delayMs, now, isOverruled: state?.isOverruled });
  }
  if (!needsAddresses(policy)) return { ...standing, isObserved: true };
  // A peer that could publish its addresses, and does not, has no Gslb for the host.
  const isPolled =
    peer.contact === "reachable" && peer.views.every((view) => peerHasGslb(view) === undefined);
  if (isPolled && facts.fleet.standingPeers?.includes(peer.geoTag) === true)
    return { ...standing, isObserved: true };
  const before = state === undefined ? inheritedAnswer(peer, context, facts) : kept;
  return {
    ...standing,
    served: before?.served,
    addresses: observedAddresses(peer, before?.addresses),
    isObserved: true,
  };
}

/**
 * Whether a peer's transferred view predates the Gslb, or its first healthy targets, which a query may already have found. Had
 * the Gslb been deleted, or failed while it has a delay, the peer would publish a standing for it.
 */
function isViewBehind({ geoTag, contact, serves, views }: Member, { state, fleet }: StandingFacts): boolean {
  if (contact !== "reachable" || fleet.standingPeers?.includes(geoTag) !== true) return false;
  const { isObserved, phase } = ownField(state?.peers, geoTag) ?? {};
  const wasSeenHealthy = isObserved === true && phase === "steady";
  if (views.some((view) => peerHasGslb(view) === false)) return wasSeenHealthy;
  return !serves && (wasSeenHealthy || phase === undefined) && views.some(publishesDelay);
}

function publishesDelay({ policyText }: PeerView): boolean {
  return policyText !== undefined && delaySecondsOf(parsePublishedPolicy(policyText, 0)) !== undefined;
}

/** Meridian 0.2.0 stores the last healthy addresses without their cluster. They are kept under the first observed peer. */
function inheritedAnswer(
  { geoTag }: Member,
  { members }: StandingContext,
  { stored, local }: StandingFacts,
): Standing {
  const first = members.find(({ contact, report }) => contact !== "self" && report === undefined);
  if (first?.geoTag !== geoTag || !stored.some((record) => allDownModeOf(record) === "last-healthy"))
    return {};
  const { A, AAAA } = local.addresses ?? local.targets;
  const own = new Set([...A, ...AAAA]);
  const others = previousAnswer(stored).filter((address) => !own.has(address));
  return others.length === 0 ? {} : { served: standbyServed + 1, addresses: splitFamilies(others).targets };
}

/** A peer's last healthy targets. It has none once it reports that it has no Gslb. */
function observedAddresses(
  { serves, views }: Member,
  before: FamilyTargets | undefined,
): FamilyTargets | undefined {
  if (!serves) return views.some((view) => peerHasGslb(view) === false) ? undefined : before;
  const servedAt = Math.max(...views.map(({ targets, asOf = 0 }) => (targets.length > 0 ? asOf : 0)));
  const [A = [], AAAA = []] = addressFamilies.map((family) => {
    const view = views.find((each) => each.family === family);
    // A polled peer's families arrive one by one, so the other one may be about to go too.
    const mayBeFailing =
      view?.targets.length === 0 && peerHasGslb(view) === undefined && (view.asOf ?? 0) >= servedAt;
    return mayBeFailing ? before?.[family] : view?.targets;
  });
  return limited({ A, AAAA });
}
