import { setCondition, type Condition } from "@meridian/kube";
import type { GslbConditionType } from "../../resources/gslb.ts";
import { shortText } from "../../text/short-text.ts";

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

/**
 * Repeats the deprecated `PeersCarry` as `PeersHaveGslb`. It is derived, so that both change in one write, and a value that
 * went stale during a rollback is replaced. Events, metrics and diagnostics skip it, so that they report a fault once.
 */
export function withAliases(conditions: readonly Condition[]): readonly Condition[] {
  return conditions.flatMap((condition) => {
    if (condition.type !== "PeersCarry") return isAlias(condition) ? [] : condition;
    const isTrue = condition.status === "True";
    return [
      { ...condition, type: "PeersHaveGslb", reason: isTrue ? "PeersHaveGslb" : "PeerLacksGslb" },
      condition,
    ];
  });
}

export function isAlias({ type }: Pick<Condition, "type">): boolean {
  return type === "PeersHaveGslb";
}

/** More sentences than this would be truncated, so they need not be built. */
export const messagePartsMax = 100;

export function satisfied(type: GslbConditionType, message: string): ConditionOutcome {
  return outcome(type, "True", { reason: type, message });
}

export function outcome(
  type: GslbConditionType,
  status: ConditionOutcome["status"],
  why: { readonly reason: string; readonly message: string },
): ConditionOutcome {
  return { type, status, reason: why.reason, message: shortText(why.message) };
}

/** Reasons that only follow from another condition. */
const secondaryReasons = ["NothingToPublish", "NotAccepted", "PeerLacksGslb"];

export function needsAttention({ status, reason }: Pick<Condition, "status" | "reason">): boolean {
  return (status === "False" && !secondaryReasons.includes(reason)) || reason === "AcceptedWithWarnings";
}
