import type { Random } from "@meridian/runtime";
import { endpointCount } from "../fleet/application.ts";
import { chance, integer, pick, shuffled } from "../../support/draws.ts";
import type { Tag } from "../fleet/fleet-map.ts";
import {
  annotationsOf,
  type GslbStrategySpec,
  type HostPolicy,
  type TrafficPolicy,
} from "../fleet/host-policy.ts";

const fallbacks = [["203.0.113.80"], ["2001:db8:f::80", "203.0.113.81"]];

const invalidAnnotations: readonly NonNullable<TrafficPolicy["invalid"]>[] = [
  { annotation: "meridian/failover-order", value: "za,us,za" },
  { annotation: "meridian/failback-delay", value: "soon" },
  { annotation: "meridian/weights", value: "eu=-1" },
  { annotation: "meridian/when-all-down", value: "panic" },
  { annotation: "meridian/fallback-addresses", value: "203.0.113.300" },
  { annotation: "meridian/min-ready", value: "150%" },
];

/** Adds traffic annotations to a strategy. */
export function drawPolicy(
  random: Random,
  spec: GslbStrategySpec,
  { tags, mayBeChecked }: { readonly tags: readonly Tag[]; readonly mayBeChecked: boolean },
): HostPolicy {
  const isFailover = spec.type === "failover";
  const traffic: TrafficPolicy = {
    ...(isFailover && chance(random, 0.6) && { order: shuffled(random, tags).slice(integer(random, 0, 1)) }),
    ...(isFailover && chance(random, 0.6) && { failbackDelaySeconds: pick(random, [5, 40, 60]) }),
    ...(spec.weight !== undefined && chance(random, 0.5) && { isWeightAnnotated: true }),
    ...(chance(random, 0.5) && {
      whenAllDown: chance(random, 0.5) ? "last-healthy" : pick(random, fallbacks),
    }),
    ...(chance(random, 0.3) && { minReady: drawMinReady(random) }),
    ...(mayBeChecked && chance(random, 0.6) && { isChecked: true }),
  };
  const invalid = pick(random, invalidAnnotations);
  const isUnused = !(invalid.annotation in annotationsOf({ ...spec, traffic }));
  return { ...spec, traffic: isUnused && chance(random, 0.2) ? { ...traffic, invalid } : traffic };
}

function drawMinReady(random: Random): NonNullable<TrafficPolicy["minReady"]> {
  return chance(random, 0.5)
    ? { value: integer(random, 2, endpointCount), isPercent: false }
    : { value: pick(random, [26, 50, 51, 100]), isPercent: true };
}
