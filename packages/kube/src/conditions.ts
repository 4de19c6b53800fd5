import { formatTime } from "./timestamp.ts";

/** One entry of `status.conditions` (API conventions, "Typical status properties"). */
export interface Condition {
  readonly type: string;
  readonly status: "True" | "False" | "Unknown";
  readonly observedGeneration?: number;
  readonly lastTransitionTime: string;
  readonly reason: string;
  readonly message: string;
}

/** Returns the condition with the given type, or `undefined`. */
export function findCondition<T extends { readonly type: string }>(
  conditions: readonly T[] | undefined,
  type: string,
): T | undefined {
  return conditions?.find((condition) => condition.type === type);
}

/** True if the condition of that type exists and is `True`. */
export function isConditionTrue<T extends { readonly type: string; readonly status: string }>(
  conditions: readonly T[] | undefined,
  type: string,
): boolean {
  return findCondition(conditions, type)?.status === "True";
}

/**
 * Adds or replaces a condition. `lastTransitionTime` is set to `now` (milliseconds since the epoch) only if the status
 * changes. Returns the same array if nothing changes.
 */
export function setCondition(
  conditions: readonly Condition[] | undefined,
  condition: Omit<Condition, "lastTransitionTime">,
  now: number,
): readonly Condition[] {
  const old = findCondition(conditions, condition.type);
  const moved = old === undefined || old.status !== condition.status;
  const observedGeneration = condition.observedGeneration ?? old?.observedGeneration;
  const { type, status, reason, message, ...more } = condition;
  const same =
    !moved &&
    old.reason === reason &&
    old.message === message &&
    old.observedGeneration === observedGeneration;
  if (same && conditions !== undefined) return conditions;
  const next: Condition = {
    type,
    status,
    reason,
    message,
    ...more,
    ...(observedGeneration === undefined ? {} : { observedGeneration }),
    lastTransitionTime: moved ? formatTime(now) : old.lastTransitionTime,
  };
  if (conditions === undefined || old === undefined) return [...(conditions ?? []), next];
  return conditions.map((each) => (each === old ? next : each));
}
