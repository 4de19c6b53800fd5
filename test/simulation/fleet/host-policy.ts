import type { Tag } from "./fleet-map.ts";

/** The strategy part of a Gslb's spec. */
export interface GslbStrategySpec {
  readonly type: string;
  readonly weight?: Readonly<Record<string, number>>;
  readonly primaryGeoTag?: string;
  readonly dnsTtlSeconds?: number;
  readonly splitBrainThresholdSeconds?: number;
}

/** What a Gslb's annotations are meant to say. */
export interface TrafficPolicy {
  readonly order?: readonly Tag[];
  readonly failbackDelaySeconds?: number | "manual";
  /** Whether the weights are in an annotation instead of the spec. */
  readonly isWeightAnnotated?: boolean;
  /** A mode, or the fallback addresses in sorted order. */
  readonly whenAllDown?: "all" | "last-healthy" | readonly string[];
  readonly minReady?: { readonly value: number; readonly isPercent: boolean };
  /** Whether the cluster probes its own addresses over HTTP. */
  readonly isChecked?: boolean;
  /** An annotation with an invalid value, which must be reported and have no other effect. */
  readonly invalid?: { readonly annotation: string; readonly value: string };
}

/** A Gslb's strategy and the meaning of its annotations. */
export interface HostPolicy extends GslbStrategySpec {
  readonly traffic?: TrafficPolicy;
}

/** Holds the policy as JSON, so that the observer learns what a stored Gslb means without parsing it as Meridian does. */
export const policyAnnotation = "simulator/policy";

const healthCheck = {
  "meridian/health-check": "http",
  "meridian/health-check-interval": "2s",
  "meridian/health-check-timeout": "500ms",
  "meridian/health-check-rise": "2",
  "meridian/health-check-fall": "2",
};
/** The time limit for a verdict of that check: two intervals and a timeout. */
export const healthCheckMs = 4_500;

/** The failback delay: 0 without one, and `Infinity` under `manual`. */
export function delayMsOf(policy: HostPolicy | null): number {
  const seconds = policy?.traffic?.failbackDelaySeconds ?? 0;
  return seconds === "manual" ? Infinity : 1000 * seconds;
}

export function thresholdMsOf(policy: HostPolicy | null): number {
  return 1000 * (policy?.splitBrainThresholdSeconds ?? 0);
}

/** The spec's strategy. This is all that k8gb reads. */
export function specOf({ traffic, ...spec }: HostPolicy): GslbStrategySpec {
  if (traffic?.isWeightAnnotated !== true) return spec;
  const { weight: _, ...unweighted } = spec;
  return unweighted;
}

export function annotationsOf(policy: HostPolicy): Readonly<Record<string, string>> {
  const { order, failbackDelaySeconds, isWeightAnnotated, whenAllDown, minReady, isChecked, invalid } =
    policy.traffic ?? {};
  const weights = Object.entries(policy.weight ?? {}).map(([tag, weight]) => `${tag}=${weight}`);
  return {
    [policyAnnotation]: JSON.stringify(policy),
    ...(order && { "meridian/failover-order": order.join(",") }),
    ...(failbackDelaySeconds && {
      "meridian/failback-delay": failbackDelaySeconds === "manual" ? "manual" : `${failbackDelaySeconds}s`,
    }),
    ...(isWeightAnnotated && { "meridian/weights": weights.join(",") }),
    ...(typeof whenAllDown === "string" && { "meridian/when-all-down": whenAllDown }),
    ...(Array.isArray(whenAllDown) && { "meridian/fallback-addresses": whenAllDown.join(",") }),
    ...(minReady && { "meridian/min-ready": `${minReady.value}${minReady.isPercent ? "%" : ""}` }),
    ...(isChecked && healthCheck),
    ...(invalid && { [invalid.annotation]: invalid.value }),
  };
}
