import * as v from "valibot";
import { omitUndefined } from "../resources/omit-undefined.ts";
import {
  finite,
  objectOf,
  recordOf,
  strings,
  type FieldSchemas,
  type Schema,
} from "../resources/stored-json.ts";
import { tagsIn } from "./failover-order.ts";
import type { PolicySettings } from "./policy-table.ts";
import type { Selection, Strategy } from "./strategy-type.ts";

/** The settings that a `Strategy` holds. */
export type StrategyParameters = Pick<
  PolicySettings,
  "primaryGeoTag" | "onlyClusters" | "failoverOrder" | "weight" | "hasInternalAnswers"
>;

/** What other code needs to know about a strategy. Its choice of clusters is in decide/strategy.ts. */
interface StrategyKind {
  /** The suffix of the metric `k8gb_gslb_status_count_for_*`. */
  readonly metricName: string;
  readonly needsPrimary: boolean;
  /** Whether the DNS server chooses among the clusters by each client's location. */
  readonly usesLocation: boolean;
}

export const strategyTable: Readonly<Record<Strategy["type"], StrategyKind>> = {
  roundRobin: { metricName: "roundrobin", needsPrimary: false, usesLocation: false },
  failover: { metricName: "failover", needsPrimary: true, usesLocation: false },
  geoip: { metricName: "geoip", needsPrimary: false, usesLocation: true },
};

const selectionSchemas: FieldSchemas<Selection> = {
  onlyClusters: v.optional(strings),
  order: v.optional(strings),
  weight: v.optional(recordOf(finite)),
  hasInternalAnswers: v.optional(v.boolean()),
};

export const strategySchema: Schema<Strategy> = v.union([
  objectOf<Selection & { type: "roundRobin" | "geoip" }>({
    type: v.picklist(["roundRobin", "geoip"]),
    ...selectionSchemas,
  }),
  objectOf<Extract<Strategy, { type: "failover" }>>({
    type: v.literal("failover"),
    primaryGeoTag: v.string(),
    ...selectionSchemas,
  }),
]);

/** `undefined` if this version has no strategy of that name. */
export function strategyKind(type: string = ""): StrategyKind | undefined {
  return isStrategyType(type) ? strategyTable[type] : undefined;
}

function isStrategyType(type: string): type is Strategy["type"] {
  return Object.hasOwn(strategyTable, type);
}

/** `undefined` if the strategy is unknown. */
export function strategyFrom(type: string, parameters: StrategyParameters): Strategy | undefined {
  if (!isStrategyType(type)) return undefined;
  const { primaryGeoTag = "", onlyClusters, failoverOrder: order, weight, hasInternalAnswers } = parameters;
  const selection = omitUndefined({ onlyClusters, order, weight, hasInternalAnswers });
  return type === "failover" ? { type, primaryGeoTag, ...selection } : { type, ...selection };
}

/** The inverse of `strategyFrom`. */
export function parametersOf(strategy: Strategy | undefined): StrategyParameters {
  const { onlyClusters, order: failoverOrder, weight, hasInternalAnswers } = strategy ?? {};
  const primaryGeoTag = strategy?.type === "failover" ? strategy.primaryGeoTag : undefined;
  return omitUndefined({ primaryGeoTag, onlyClusters, failoverOrder, weight, hasInternalAnswers });
}

/** The priority groups, most preferred first. Empty if all clusters are equal. */
export function prioritiesOf(strategy: Strategy): readonly (readonly string[])[] {
  return strategy.order?.map(tagsIn) ?? (strategy.type === "failover" ? [[strategy.primaryGeoTag]] : []);
}

/** A cluster's position in the order of preference, from 0. Clusters of equal rank are picked together. */
export function rankOf(strategy: Strategy, geoTag: string): number {
  const groups = prioritiesOf(strategy);
  const rank = groups.findIndex((group) => group.includes(geoTag));
  return rank < 0 ? groups.length : rank;
}
