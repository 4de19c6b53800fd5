import { deepEqual } from "../deep-equal.ts";
import { invalidValue } from "../field-error.ts";
import type { StatusCause } from "../status.ts";
import { compileRules } from "./cel/rule-node.ts";
import { validateRules } from "./cel/validate-rules.ts";
import { validateAll } from "./compile-schema.ts";
import { prune } from "./prune.ts";
import { compileNode } from "./schema-node.ts";
import type { StructuralSchema } from "./structural-schema.ts";
import { ValidationBudget } from "./validation-budget.ts";

/** Checks that each default in a schema is valid against its own node, including CEL rules, and has no unknown fields. */
export function validateDefaults(schema: StructuralSchema, path: string): StatusCause[] {
  const causes = schema.default === undefined ? [] : validateDefault(schema, `${path}.default`);
  for (const [name, child] of Object.entries(schema.properties ?? {})) {
    causes.push(...validateDefaults(child, `${path}.properties[${name}]`));
  }
  if (typeof schema.additionalProperties === "object") {
    causes.push(...validateDefaults(schema.additionalProperties, `${path}.additionalProperties`));
  }
  if (schema.items !== undefined) causes.push(...validateDefaults(schema.items, `${path}.items`));
  return causes;
}

function validateDefault(schema: StructuralSchema, path: string): StatusCause[] {
  const value = schema.default ?? null;
  const node = compileNode(schema);
  const pruned = prune(value, { node, path, isResource: node.embedsResource });
  if (!deepEqual(pruned, value)) return [invalidValue(path, value, "must not have unknown fields")];
  const causes = ValidationBudget.run({ path, isLimited: true }, (budget) =>
    validateAll(value, node, { path, budget }),
  );
  if (causes.length > 0) return causes;
  // `validateRuleSchemas` reports the rules that do not compile.
  const rules = compileRules(node, { isResource: false, onProblem: () => {} });
  if (rules === undefined) return [];
  // A default must be valid on create, and on an update that keeps it.
  const onCreate = validateRules(value, rules, { path });
  return onCreate.length > 0 ? onCreate : validateRules(value, rules, { path, old: value });
}
