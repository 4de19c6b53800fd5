import { needsAddresses, type HostReport } from "../../protocol/host-report.ts";
import { omitUndefined } from "../../resources/omit-undefined.ts";
import { nextServed } from "./all-down.ts";
import { readFailbackLabels } from "./failback-labels.ts";
import { delayMsOf, isWaitOver, reapplyMs, replacesDeletedStandby, type Outcome } from "./failback.ts";
import { selfIn, type Member } from "./members.ts";
import { isStillDeleted, ownStanding } from "./own-standing.ts";
import { peerStanding } from "./peer-standing.ts";
import { type StandingFacts, areAllKnown } from "./standing-facts.ts";
import { isWaiting, withPhase, type HostState } from "./standing.ts";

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
    const reapplyBy =
      member.contact === "self" && replacesDeletedStandby(outcome) ? reapplyDeadline(facts) : 0;
    if (facts.now >= reapplyBy && isWaitOver(member, outcome, facts))
      standing = withPhase(standing, "steady", facts.now);
    else if (reapplyBy > 0) standing = { ...standing, reapplyBy };
    if (facts.policy.whenAllDown?.mode === "last-healthy")
      standing = { ...standing, served: nextServed(member, members, picked) };
    return { ...member, standing };
  });
}

/** The time starts again if this cluster's own Gslb was deleted too. */
function reapplyDeadline({ state, now }: StandingFacts): number {
  const running = state?.deletedAt === undefined ? state?.own.reapplyBy : undefined;
  return Math.min(running ?? Infinity, now + reapplyMs);
}

/** What to store. Until every peer has been queried, a host without stored state gets none, so that it can still inherit some. */
export function stateOf(members: readonly Member[], facts: StandingFacts): HostState | undefined {
  const { state, policy, fleet, local, now } = facts;
  if (delayMsOf(policy) === undefined && !needsAddresses(policy)) return undefined;
  if (!areAllKnown(members) && (state === undefined || readFailbackLabels(facts.stored)?.isLegacy === true))
    return state;
  const { phase, since, served, reapplyBy, slowStartAt } = selfIn(members).standing;
  const own = omitUndefined({ phase, since, served, reapplyBy, slowStartAt });
  const peers = members.flatMap(({ geoTag, contact, standing }) => {
    const isKept = standing.isObserved === true || contact === "lost" || contact === "unknown";
    const { isObserved: _, ...known } = omitUndefined(standing);
    return isKept && Object.keys(known).length > 0 ? [[geoTag, omitUndefined(standing)] as const] : [];
  });
  const isDeleted = local.isPeerOnly === true || isStillDeleted(members, facts);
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
  const { standing, serves } = selfIn(members);
  return {
    ...standing,
    isHealthy: serves && standing.served !== undefined,
    waits: Object.fromEntries(waits),
  };
}
