import { deepEqual } from "../deep-equal.ts";
import { invalidValue } from "../field-error.ts";
import type { StatusCause } from "../status.ts";
import { CostMeter } from "./cel/cost-meter.ts";
import { type RuleNode, compileRules } from "./cel/rule-node.ts";
import { objectCostMax, validateRules } from "./cel/validate-rules.ts";
import { validateAll } from "./compile-schema.ts";
import { prune } from "./prune.ts";
import type { SchemaNode } from "./schema-node.ts";
import { ValidationBudget } from "./validation-budget.ts";

interface DefaultContext {
  readonly path: string;
  readonly rules: RuleNode | undefined;
  readonly budget: ValidationBudget;
  readonly meter: CostMeter;
}

/**
 * Checks that each default in a schema is valid against its own node, including CEL rules, and has no unknown fields.
 * Together the defaults have the budgets of one object.
 */
export function validateDefaults(root: SchemaNode, path: string): StatusCause[] {
  if (!hasDefault(root)) return [];
  // `validateRuleSchemas` reports the rules that do not compile.
  const rules = compileRules(root, { isResource: false, onProblem: () => {} });
  const meter = new CostMeter(objectCostMax);
  return ValidationBudget.run({ path, isLimited: true }, (budget) => [
    ...walk(root, { path, rules, budget, meter }),
  ]);
}

function hasDefault({ schema, properties, additional, items }: SchemaNode): boolean {
  const children = [...properties.values(), additional, items];
  return (
    schema.default !== undefined || children.some((child) => typeof child === "object" && hasDefault(child))
  );
}

function* walk(node: SchemaNode, context: DefaultContext): Iterable<StatusCause> {
  const { path, rules } = context;
  if (node.schema.default !== undefined)
    yield* validateDefault(node, { ...context, path: `${path}.default` });
  for (const [name, child] of node.properties) {
    yield* walk(child, {
      ...context,
      path: `${path}.properties[${name}]`,
      rules: rules?.properties.get(name),
    });
  }
  if (typeof node.additional === "object") {
    yield* walk(node.additional, {
      ...context,
      path: `${path}.additionalProperties`,
      rules: rules?.additional,
    });
  }
  if (node.items !== undefined)
    yield* walk(node.items, { ...context, path: `${path}.items`, rules: rules?.items });
}

function validateDefault(node: SchemaNode, { path, rules, budget, meter }: DefaultContext): StatusCause[] {
  const value = node.schema.default ?? null;
  const pruned = prune(value, { node, path, isResource: node.embedsResource });
  if (!deepEqual(pruned, value)) return [invalidValue(path, value, "must not have unknown fields")];
  const causes = validateAll(value, node, { path, budget });
  if (causes.length > 0 || rules === undefined) return causes;
  // A default must be valid on create, and on an update that keeps it.
  const onCreate = validateRules(value, rules, { path, meter });
  return onCreate.length > 0 ? onCreate : validateRules(value, rules, { path, old: value, meter });
}
