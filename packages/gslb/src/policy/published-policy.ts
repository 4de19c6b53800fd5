import * as v from "valibot";
import { finite, objectOf, type FieldSchemas, type Schema } from "../resources/stored-json.ts";
import { fromRows, type PolicySettings, type TableFields } from "./policy-table.ts";
import { parametersOf, strategyFrom, strategySchema, type StrategyParameters } from "./strategy-table.ts";
import type { Strategy } from "./strategy-type.ts";

/** The table's fields that are not part of the strategy. */
export type SharedFields = Omit<TableFields, keyof StrategyParameters>;

/** The part of a Gslb's policy that a cluster publishes, so that peers without the Gslb can answer the same way. */
export interface PublishedPolicy extends SharedFields {
  readonly strategy: Strategy;
  /** `spec.strategy.type` verbatim, for labels and metrics. */
  readonly strategyName: string;
  readonly ttlSeconds: number;
  readonly splitBrainThresholdSeconds: number;
}

const tableSchemas = fromRows<FieldSchemas<TableFields>>((row) => row.schemas);
const fieldNames = Object.keys(tableSchemas) as readonly (keyof TableFields)[];

export const policySchema: Schema<PublishedPolicy> = objectOf<PublishedPolicy>({
  strategy: strategySchema,
  strategyName: v.string(),
  ttlSeconds: finite,
  splitBrainThresholdSeconds: finite,
  ...tableSchemas,
});

/** `undefined` if the strategy is unknown. */
export function policyFrom(settings: PolicySettings): PublishedPolicy | undefined {
  const { type: strategyName, dnsTtlSeconds: ttlSeconds, splitBrainThresholdSeconds } = settings;
  const strategy = strategyFrom(strategyName, settings);
  const shared = tableFieldsOf(settings, parametersOf(strategy));
  return strategy && { strategy, strategyName, ttlSeconds, splitBrainThresholdSeconds, ...shared };
}

/** The inverse of `policyFrom`. */
export function settingsOf(policy: PublishedPolicy): PolicySettings {
  return {
    type: policy.strategyName,
    ...parametersOf(policy.strategy),
    ...tableFieldsOf(policy),
    dnsTtlSeconds: policy.ttlSeconds,
    splitBrainThresholdSeconds: policy.splitBrainThresholdSeconds,
  };
}

/** Drops the further fields of a `GslbPolicy`. */
export function publishedPart(policy: PublishedPolicy): PublishedPolicy {
  const { strategy, strategyName, ttlSeconds, splitBrainThresholdSeconds } = policy;
  return { strategy, strategyName, ttlSeconds, splitBrainThresholdSeconds, ...tableFieldsOf(policy) };
}

function tableFieldsOf(source: TableFields, without: StrategyParameters = {}): TableFields {
  const present = fieldNames.filter((name) => source[name] !== undefined && !(name in without));
  return Object.fromEntries(present.map((name) => [name, source[name]]));
}
