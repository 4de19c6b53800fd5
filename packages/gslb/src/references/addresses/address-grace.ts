import { deepEqual, findCondition, formatTime } from "@meridian/kube";
import type { Clock } from "@meridian/runtime";
import type { ExposedOutcome, KeptAddresses } from "../../decide/gslb-snapshot.ts";
import { hasTargets, splitFamilies } from "../../names/address-family.ts";
import type { GslbStatus } from "../../resources/gslb.ts";
import { lastAddresses } from "../../resources/status-limits.ts";
import { objectSource } from "./exposed-addresses.ts";

export interface AddressGrace {
  /** The outcome of the previous reconcile in this process. */
  readonly before: ExposedOutcome | undefined;
  readonly status: GslbStatus | undefined;
  /** The addresses to keep. Default: those in the status. */
  readonly last?: readonly string[] | undefined;
  readonly graceMs: number;
  readonly clock: Pick<Clock, "now" | "monotonicMs">;
}

/**
 * Keeps the last known addresses for a grace period when an existing object stops reporting any. A controller that is
 * being upgraded or throttled by the API server can clear the status briefly. Addresses that the user removed, by
 * deleting the object or changing its type or an annotation, are not kept. If none are kept, `lacking` is reported as
 * the problem.
 */
export function keepAddresses(exposed: ExposedOutcome, grace: AddressGrace): ExposedOutcome {
  const { before, status } = grace;
  const isMissing =
    (exposed.source === objectSource || exposed.lacking !== undefined) &&
    exposed.problem === undefined &&
    exposed.targets !== undefined &&
    !hasTargets(exposed.targets);
  // The addresses of a Gateway that the route has left do not serve it.
  const isSameSource =
    before === undefined ||
    (before.source === exposed.source &&
      (before.gateways === undefined || deepEqual(before.gateways, exposed.gateways)));
  if (!isMissing || !isSameSource) return withoutGrace(exposed);
  const last = splitFamilies(grace.last ?? lastAddresses(status)).targets;
  if (!hasTargets(last)) return withoutGrace(exposed);
  const kept = keptAddresses(grace);
  if (kept.forMs <= 0) return withoutGrace(exposed);
  const why = exposed.lacking ?? `${exposed.source} no longer has an address`;
  const problem = `${why}; keeping the last known addresses until ${formatTime(kept.until)} (MERIDIAN_ADDRESS_GRACE_SECONDS)`;
  const { lacking: _reported, ...rest } = exposed;
  return { ...rest, targets: last, problem, kept };
}

/** Computes the grace period. It uses the monotonic clock within a process, and the wall clock across restarts. */
function keptAddresses({ before, status, graceMs, clock }: AddressGrace): KeptAddresses {
  const monotonicMs = clock.monotonicMs();
  if (before?.kept !== undefined)
    return { ...before.kept, forMs: before.kept.untilMonotonicMs - monotonicMs };
  const now = clock.now();
  const until = Math.floor((missingSince(status) ?? now) / 1000) * 1000 + graceMs;
  const forMs = Math.min(until - now, graceMs);
  return { until, untilMonotonicMs: monotonicMs + forMs, forMs };
}

function withoutGrace(exposed: ExposedOutcome): ExposedOutcome {
  const { lacking, problem = lacking } = exposed;
  return lacking === undefined || problem === undefined ? exposed : { ...exposed, problem };
}

/** When the addresses disappeared. After a restart, only the ResolvedRefs condition records this. */
function missingSince(status: GslbStatus | undefined): number | undefined {
  const condition = findCondition(status?.conditions, "ResolvedRefs");
  if (condition?.reason !== "AddressesMissing") return undefined;
  const since = Date.parse(condition.lastTransitionTime);
  return Number.isNaN(since) ? undefined : since;
}
