import { setCondition, type Condition } from "@meridian/kube";

/**
 * The condition types of a Gslb. They are independent, so an unhealthy backend never looks like an invalid spec.
 *
 * - `Accepted`: the spec and its hosts are valid, and no other Gslb owns the hosts.
 * - `ResolvedRefs`: the referenced objects and their addresses were found.
 * - `Programmed`: the DNSEndpoint matches the plan.
 * - `Healthy`: the local Services behind the hosts are healthy.
 * - `HealthChecksPassing` (only with an active check): every address is checked, and none fails.
 * - `PeersReachable`: every peer answers queries for the hosts.
 * - `PeersCarry`: every peer that reports its hosts has a Gslb for these hosts too.
 * - `GeoReady` (`geoip` only): the DNS server has location data.
 * - `StrategyEffective` (added when it first becomes False): the strategy does not degrade to plain round robin.
 * - `PoliciesAgree` (added when it first becomes False): peers that publish a policy for the hosts have this one.
 * - `AnswersAgree` (added when it first becomes False): peers that publish their answers give the same ones.
 * - `Diverted` (present only while True): a drain, a delay or the all-down policy shapes an answer.
 */
export type GslbConditionType =
  | "Accepted"
  | "ResolvedRefs"
  | "Programmed"
  | "Healthy"
  | "HealthChecksPassing"
  | "PeersReachable"
  | "PeersCarry"
  | "GeoReady"
  | "StrategyEffective"
  | "PoliciesAgree"
  | "AnswersAgree"
  | "Diverted";

/** A condition without its transition time and observed generation. */
export interface ConditionOutcome {
  readonly type: GslbConditionType;
  readonly status: "True" | "False" | "Unknown";
  /** CamelCase. */
  readonly reason: string;
  readonly message: string;
}

/** Applies the outcomes to a status's conditions. Returns the same array if nothing changed. */
export function withConditions(
  conditions: readonly Condition[] | undefined,
  outcomes: readonly ConditionOutcome[],
  at: { readonly generation: number | undefined; readonly now: number },
): readonly Condition[] {
  let result: readonly Condition[] = conditions ?? [];
  for (const { type, status, reason, message } of outcomes) {
    const observed = at.generation === undefined ? {} : { observedGeneration: at.generation };
    result = setCondition(result, { type, status, reason, message, ...observed }, at.now);
  }
  return result;
}

/** Messages are truncated: a list of thousands of hosts is unreadable, and Events have a size limit. */
const messageLengthMax = 900;

export function satisfied(type: GslbConditionType, message: string): ConditionOutcome {
  return outcome(type, "True", { reason: type, message });
}

export function outcome(
  type: GslbConditionType,
  status: ConditionOutcome["status"],
  why: { readonly reason: string; readonly message: string },
): ConditionOutcome {
  const { reason, message } = why;
  const isLong = message.length > messageLengthMax;
  return { type, status, reason, message: isLong ? `${message.slice(0, messageLengthMax)}...` : message };
}

/** Reasons that only follow from another condition. */
const secondaryReasons = ["NothingToPublish", "NotAccepted"];

export function needsAttention({ status, reason }: Pick<Condition, "status" | "reason">): boolean {
  return (status === "False" && !secondaryReasons.includes(reason)) || reason === "AcceptedWithWarnings";
}
