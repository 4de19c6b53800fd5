import type { FamilyTargets } from "../../names/address-family.ts";
import { needsAddresses } from "../../protocol/host-report.ts";
import { overlaps } from "../../text/overlaps.ts";
import { standbyServed } from "./all-down.ts";
import { afterEvents, afterRecreation, delayMsOf, reportedWait } from "./failback.ts";
import { selfIn, type Member } from "./members.ts";
import {
  type StandingFacts,
  type StandingContext,
  previousAnswer,
  earlierPhase,
  onOwnClock,
  limited,
  areAllKnown,
} from "./standing-facts.ts";
import { afterHealth, type Standing } from "./standing.ts";

/** This cluster's standing before the decision. */
export function ownStanding(self: Member, context: StandingContext, facts: StandingFacts): Standing {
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

function ownPhase(self: Member, context: StandingContext, facts: StandingFacts): Standing {
  const { policy, state, now } = facts;
  const { members, labels } = context;
  const delayMs = delayMsOf(policy);
  if (delayMs === undefined) return {};
  const { phase, since } = state?.own ?? {};
  const isStored = phase !== undefined && labels?.isLegacy !== true;
  let standing: Standing = isStored ? { phase, since } : inheritedPhase(self, context, facts);
  if (state?.deletedAt !== undefined) {
    if (isStillDeleted(members, facts)) return standing;
    standing = afterRecreation({ ...self, standing }, members, facts);
  }
  // Events from before the host had a delay do not concern it.
  const seen = isStored ? (state?.event ?? 0) : labels === undefined ? Infinity : 0;
  standing = afterEvents({ ...self, standing }, { members, seen }, facts);
  return afterHealth(standing, { serves: self.serves, delayMs, now, isOverruled: state?.isOverruled });
}

/** The phase of a cluster that has none stored: it was upgraded, lost its state, or the host has just got its delay. */
function inheritedPhase(self: Member, context: StandingContext, facts: StandingFacts): Standing {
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

function inheritedServed(addresses: FamilyTargets, { stored }: StandingFacts): number | undefined {
  const previous = previousAnswer(stored);
  if (previous.length === 0) return undefined;
  const wasAnswered = overlaps([...addresses.A, ...addresses.AAAA], previous);
  return wasAnswered ? standbyServed + 1 : standbyServed;
}

/**
 * Whether a deleted Gslb is not back in service. One that is applied again needs time to get its Pods and address, which
 * is not a failure of a cluster that was steady.
 */
export function isStillDeleted(members: readonly Member[], { state, local }: StandingFacts): boolean {
  if (state?.deletedAt === undefined) return false;
  const isStarting = state.own.phase === "steady" && !selfIn(members).serves;
  return local.isPeerOnly === true || isStarting || !areAllKnown(members);
}
