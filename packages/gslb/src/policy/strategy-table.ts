import * as v from "valibot";
import { finite, objectOf, recordOf, strings, type Schema } from "../resources/stored-json.ts";
import type { PolicySettings } from "./policy-table.ts";
import type { Strategy } from "./strategy-type.ts";

/** The settings that a `Strategy` holds. */
export type StrategyParameters = Pick<PolicySettings, "primaryGeoTag" | "weight" | "failoverOrder">;

/** What other code needs to know about a strategy. Its choice of clusters is in decide/strategy.ts. */
interface StrategyKind<S extends Strategy> {
  /** The suffix of the metric `k8gb_gslb_status_count_for_*`. */
  readonly metricName: string;
  readonly needsPrimary: boolean;
  /** Whether the DNS server chooses among the clusters by each client's location. */
  readonly usesLocation: boolean;
  /** Checks it in a stored decision. */
  readonly schema: Schema<S>;
  create(parameters: StrategyParameters): S;
  /** The inverse of `create`. */
  parameters(strategy: S): StrategyParameters;
}

type Named<Type> = Extract<Strategy, { type: Type }>;

export const strategyTable: { readonly [Type in Strategy["type"]]: StrategyKind<Named<Type>> } = {
  roundRobin: {
    metricName: "roundrobin",
    needsPrimary: false,
    usesLocation: false,
    schema: objectOf<Named<"roundRobin">>({
      type: v.literal("roundRobin"),
      weight: v.optional(recordOf(finite)),
    }),
    create: ({ weight }) => ({ type: "roundRobin", ...(weight && { weight }) }),
    parameters: ({ weight }) => (weight === undefined ? {} : { weight }),
  },
  failover: {
    metricName: "failover",
    needsPrimary: true,
    usesLocation: false,
    schema: objectOf<Named<"failover">>({
      type: v.literal("failover"),
      primaryGeoTag: v.string(),
      order: v.optional(strings),
    }),
    create: ({ primaryGeoTag = "", failoverOrder: order }) => ({
      type: "failover",
      primaryGeoTag,
      ...(order && { order }),
    }),
    parameters: ({ primaryGeoTag, order }) => ({ primaryGeoTag, ...(order && { failoverOrder: order }) }),
  },
  geoip: {
    metricName: "geoip",
    needsPrimary: false,
    usesLocation: true,
    schema: objectOf<Named<"geoip">>({ type: v.literal("geoip") }),
    create: () => ({ type: "geoip" }),
    parameters: () => ({}),
  },
};

/** `undefined` if this version has no strategy of that name. */
export function strategyKind(type: string = ""): StrategyKind<Strategy> | undefined {
  return Object.hasOwn(strategyTable, type) ? strategyTable[type as Strategy["type"]] : undefined;
}

export function parametersOf(strategy: Strategy | undefined): StrategyParameters {
  return (strategy && strategyKind(strategy.type)?.parameters(strategy)) ?? {};
}
