import { Environment } from "@marcbachmann/cel-js";
import type { SchemaNode } from "../schema-node.ts";
import { registerAddresses } from "./address-functions.ts";
import { type CelType, declareCelType } from "./cel-type.ts";
import type { CostMeter } from "./cost-meter.ts";
import { equalCelValues } from "./equal-cel-values.ts";
import { registerLists } from "./list-functions.ts";
import { registerMeter } from "./meter-functions.ts";
import { registerQuantities } from "./quantity-functions.ts";
import { registerStrings } from "./string-functions.ts";
import { registerUrls } from "./url-functions.ts";

/** The CEL environments for the rules of one schema node. */
export interface RuleEnvironment {
  /** For rules in their original form. */
  readonly original: Environment;
  /** For rules that were rewritten to report their cost. */
  readonly metered: Environment;
  readonly selfType: CelType;
}

/** Parser limits on nesting depth and AST size. */
const limits = { maxDepth: 200, maxAstNodes: 20_000 };
const meteredLimits = { maxDepth: 500, maxAstNodes: 60_000 };

/** Declares `self`, `oldSelf` and the functions that kube-apiserver offers to rules. */
export function ruleEnvironment(
  node: SchemaNode,
  options: { readonly isResource: boolean; readonly optionalOldSelf: boolean; readonly meter: CostMeter },
): RuleEnvironment {
  const env = new Environment({ enableOptionalTypes: true, homogeneousAggregateLiterals: false, limits });
  const selfType = declareCelType(env, node, options.isResource);
  env.registerVariable("self", selfType.name);
  env.registerVariable("oldSelf", options.optionalOldSelf ? `optional<${selfType.name}>` : selfType.name);
  registerMessageEquality(env, selfType);
  registerStrings(env);
  registerLists(env);
  registerUrls(env);
  registerAddresses(env);
  registerQuantities(env);
  registerMeter(env, options.meter);
  return { original: env, metered: env.clone({ limits: meteredLimits }), selfType };
}

function registerMessageEquality(env: Environment, type: CelType): void {
  if (type.kind === "list") registerMessageEquality(env, type.item);
  if (type.kind === "map") registerMessageEquality(env, type.value);
  if (type.kind !== "message") return;
  env.registerOperator(`${type.name} == ${type.name}`, (a: unknown, b: unknown) => equalCelValues(a, b));
  for (const field of type.fields.values()) registerMessageEquality(env, field.type);
}
