import { Optional } from "@marcbachmann/cel-js";
import { deepEqual } from "../../deep-equal.ts";
import { childPath, invalidValue, itemPath, omitted } from "../../field-error.ts";
import { type Json, isJsonArray, isJsonObject, jsonText, ownField } from "../../json.ts";
import type { StatusCause } from "../../status.ts";
import { correlatedItems } from "../correlated-item.ts";
import type { ValueContext } from "../validate-value.ts";
import { celValue } from "./cel-value.ts";
import { errorMessage } from "./compile-expression.ts";
import { CostError, CostMeter } from "./cost-meter.ts";
import { rulePath } from "./rule-path.ts";
import type { CompiledRule, RuleNode } from "./rule-node.ts";

/** The cost budget for all rules of one object. */
export const objectCostMax: number = 3_000_000;

/**
 * Evaluates the CEL rules of a node, then those of its descendants. Null values are skipped. On update, only transition
 * rules run on unchanged values (validation ratcheting). Evaluation stops when the object's cost budget is exhausted.
 */
export function validateRules(
  value: Json,
  rules: RuleNode,
  { meter = new CostMeter(objectCostMax), ...context }: ValueContext & { readonly meter?: CostMeter },
): StatusCause[] {
  if (value === null || meter.exhausted) return [];
  const causes = validateOwnRules(value, rules, { ...context, meter });
  const below = (child: Json, childRules: RuleNode, at: ValueContext): void => {
    for (const cause of validateRules(child, childRules, { ...at, meter })) causes.push(cause);
  };
  if (isJsonArray(value)) {
    const itemRules = rules.items;
    if (itemRules === undefined) return causes;
    const correlated = correlatedItems(context.old, rules.node.schema);
    value.forEach((item, index) =>
      below(item, itemRules, { path: itemPath(context.path, index), old: correlated(item) }),
    );
  } else if (isJsonObject(value)) {
    const oldFields = context.old !== undefined && isJsonObject(context.old) ? context.old : {};
    for (const name of Object.keys(value)) {
      const isProperty = rules.node.properties.has(name);
      const childRules = isProperty ? rules.properties.get(name) : rules.additional;
      if (childRules === undefined) continue;
      const path = isProperty ? childPath(context.path, name) : itemPath(context.path, name);
      below(value[name] ?? null, childRules, { path, old: ownField(oldFields, name) });
    }
  }
  return causes;
}

function validateOwnRules(
  value: Json,
  { rules, type }: RuleNode,
  context: ValueContext & { readonly meter: CostMeter },
): StatusCause[] {
  const { old, meter } = context;
  const oldValue = old === null ? undefined : old;
  const unchanged = oldValue !== undefined && deepEqual(value, oldValue);
  const causes: StatusCause[] = [];
  let converted: { readonly self: unknown; readonly oldSelf: unknown } | undefined;
  for (const rule of rules) {
    const isOptional = rule.rule.optionalOldSelf === true;
    if (rule.usesOldSelf && oldValue === undefined && !isOptional) continue;
    if (!rule.usesOldSelf && unchanged) continue;
    converted ??= {
      self: celValue(value, type),
      oldSelf: oldValue === undefined ? undefined : celValue(oldValue, type),
    };
    const variables = isOptional ? { ...converted, oldSelf: Optional.of(converted.oldSelf) } : converted;
    const failure = runRule(rule, { value, variables, path: context.path, meter });
    if (failure !== undefined) causes.push(failure);
    if (meter.exhausted) break;
  }
  return causes;
}

interface RuleRun {
  readonly value: Json;
  readonly variables: { readonly self: unknown; readonly oldSelf?: unknown };
  readonly path: string;
  readonly meter: CostMeter;
}

function runRule(compiled: CompiledRule, run: RuleRun): StatusCause | undefined {
  const { rule } = compiled;
  const ruleText = (rule.message ?? rule.rule).trim();
  try {
    if (compiled.predicate.run(run.variables, run.meter) === true) return undefined;
  } catch (error) {
    return invalidValue(run.path, shownValue(run.value), failureText(error, { ruleText, meter: run.meter }));
  }
  const expressed = evaluateMessage(compiled, run);
  const detail = expressed ?? rule.message?.trim() ?? `failed rule: ${rule.rule.trim()}`;
  const cause = invalidValue(
    rulePath(run.path, rule.fieldPath),
    typeof run.value === "object" ? omitted : run.value,
    detail,
  );
  return withReason(cause, rule.reason, { detail, value: run.value });
}

function failureText(
  error: unknown,
  { ruleText, meter }: { readonly ruleText: string; readonly meter: CostMeter },
): string {
  if (meter.exhausted) {
    return "validation failed due to running out of cost budget, no further validation rules will be run";
  }
  if (error instanceof CostError) {
    return `'${error.message}': no further validation rules will be run due to call cost exceeds limit for rule: ${ruleText}`;
  }
  return `${errorMessage(error)} evaluating rule: ${ruleText}`;
}

/**
 * Evaluates `messageExpression`. Returns `undefined` if it fails, or if the result is empty, multi-line or too long.
 */
function evaluateMessage(compiled: CompiledRule, run: RuleRun): string | undefined {
  if (compiled.message === undefined) return undefined;
  try {
    const message = compiled.message.run(run.variables, run.meter);
    if (typeof message !== "string" || message.trim() === "" || message.includes("\n")) return undefined;
    return message.length > messageCharactersMax ? undefined : message.trim();
  } catch {
    return undefined;
  }
}

const messageCharactersMax = 5 * 1024;

/** Errors show only the type of an object or array, because the value can be large. */
function shownValue(value: Json): Json {
  if (isJsonArray(value)) return "array";
  return isJsonObject(value) ? "object" : value;
}

function withReason(
  cause: StatusCause,
  reason: CompiledRule["rule"]["reason"],
  { detail, value }: { readonly detail: string; readonly value: Json },
): StatusCause {
  switch (reason) {
    case "FieldValueForbidden":
      return { ...cause, reason, message: `Forbidden: ${detail}` };
    case "FieldValueRequired":
      return { ...cause, reason, message: `Required value: ${detail}` };
    case "FieldValueDuplicate":
      return { ...cause, reason, message: `Duplicate value: ${jsonText(shownValue(value))}` };
    case "FieldValueInvalid":
    case undefined:
      return cause;
  }
}
