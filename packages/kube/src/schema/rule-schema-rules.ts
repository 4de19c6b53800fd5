import { invalidValue, notSupported, required } from "../field-error.ts";
import type { StatusCause } from "../status.ts";
import { type RuleNode, compileRules } from "./cel/rule-node.ts";
import { parseFieldPath } from "./cel/rule-path.ts";
import { validateRuleCosts } from "./rule-cost-rules.ts";
import { type SchemaNode, fieldNode } from "./schema-node.ts";
import type { ValidationRule } from "./structural-schema.ts";

const rulesMax: number = 10_000;

/**
 * Validates the CEL rules of a schema: required fields, reasons, field paths, compilation, the use of `oldSelf` and, with
 * `limitsCost`, their estimated cost.
 */
export function validateRuleSchemas(root: SchemaNode, path: string, limitsCost: boolean): StatusCause[] {
  const causes: StatusCause[] = [];
  let count = 0;
  visit(root, path, (node, at) => {
    const rules = node.schema["x-kubernetes-validations"] ?? [];
    count += rules.length;
    rules.forEach((rule, index) => {
      causes.push(...validateRuleSchema(rule, node, `${at}.x-kubernetes-validations[${index}]`));
    });
  });
  if (count > rulesMax) return [...causes, invalidValue(path, count, `must have at most ${rulesMax} rules`)];
  if (causes.length > 0) return causes;

  const compiled = compileRules(root, {
    isResource: true,
    strict: true,
    onProblem: (at, index, { field, text, message }) => {
      causes.push(invalidValue(`${path}${at}.x-kubernetes-validations[${index}].${field}`, text, message));
    },
  });
  if (compiled === undefined) return causes;
  return [
    ...causes,
    ...validateTransitions(compiled, { path, correlatable: true }),
    ...(limitsCost ? validateRuleCosts(compiled, path) : []),
  ];
}

function visit(node: SchemaNode, path: string, report: (node: SchemaNode, path: string) => void): void {
  report(node, path);
  for (const [name, child] of node.properties) visit(child, `${path}.properties[${name}]`, report);
  if (typeof node.additional === "object") visit(node.additional, `${path}.additionalProperties`, report);
  if (node.items !== undefined) visit(node.items, `${path}.items`, report);
}

const reasons = ["FieldValueRequired", "FieldValueForbidden", "FieldValueInvalid", "FieldValueDuplicate"];

function validateRuleSchema(rule: ValidationRule, node: SchemaNode, path: string): StatusCause[] {
  const { rule: text = "", message, messageExpression, reason, fieldPath } = rule as Partial<ValidationRule>;
  const causes: StatusCause[] = [];
  if (text.trim() === "") causes.push(required(`${path}.rule`, "rule is not specified"));
  if (message !== undefined && message.trim() === "") {
    causes.push(invalidValue(`${path}.message`, message, "message must be non-empty if specified"));
  } else if (message !== undefined && /[\n\r]/.test(message.trim())) {
    causes.push(invalidValue(`${path}.message`, message, "message must not contain line breaks"));
  } else if (message === undefined && /[\n\r]/.test(text.trim())) {
    causes.push(required(`${path}.message`, "message must be specified if rule contains line breaks"));
  }
  if (messageExpression !== undefined && messageExpression.trim() === "") {
    causes.push(required(`${path}.messageExpression`, "messageExpression must be non-empty if specified"));
  }
  if (reason !== undefined && !reasons.includes(reason)) {
    causes.push(notSupported(`${path}.reason`, reason, reasons));
  }
  if (fieldPath !== undefined) {
    const problem = fieldPathProblem(fieldPath, node);
    if (problem !== undefined) causes.push(invalidValue(`${path}.fieldPath`, fieldPath, problem));
  }
  return causes;
}

function fieldPathProblem(fieldPath: string, node: SchemaNode): string | undefined {
  const steps = parseFieldPath(fieldPath);
  if (steps === undefined) return "fieldPath must be a valid path: a sequence of .name and ['name']";
  let at: SchemaNode | undefined = node;
  for (const { name } of steps) {
    at = at === undefined ? undefined : fieldNode(at, name);
    if (at === undefined) return "fieldPath must be a valid path: does not refer to a valid field";
  }
  return undefined;
}

/** Rejects transition rules on values that cannot be correlated with an old value: items of atomic lists and sets. */
function validateTransitions(
  { node, rules, properties, additional, items }: RuleNode,
  { path, correlatable }: { readonly path: string; readonly correlatable: boolean },
): StatusCause[] {
  const own = rules
    .filter(({ usesOldSelf }) => usesOldSelf && !correlatable)
    .map(({ rule, index }) => {
      const detail = `oldSelf cannot be used on the uncorrelatable portion of the schema within ${path}`;
      return invalidValue(`${path}.x-kubernetes-validations[${index}].rule`, rule.rule, detail);
    });
  for (const { rule, index, usesOldSelf } of rules) {
    if (rule.optionalOldSelf === undefined || usesOldSelf) continue;
    const at = `${path}.x-kubernetes-validations[${index}].optionalOldSelf`;
    own.push(invalidValue(at, rule.optionalOldSelf, "may not be set if oldSelf is not used in rule"));
  }
  const isMapList = node.schema["x-kubernetes-list-type"] === "map";
  return [
    ...own,
    ...Array.from(properties, ([name, child]) =>
      validateTransitions(child, { path: `${path}.properties[${name}]`, correlatable }),
    ).flat(),
    ...(additional === undefined
      ? []
      : validateTransitions(additional, { path: `${path}.additionalProperties`, correlatable })),
    ...(items === undefined
      ? []
      : validateTransitions(items, { path: `${path}.items`, correlatable: correlatable && isMapList })),
  ];
}
