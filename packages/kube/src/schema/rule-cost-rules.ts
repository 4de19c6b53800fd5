import { forbiddenField } from "../field-error.ts";
import type { StatusCause } from "../status.ts";
import { estimateCost } from "./cel/estimate-cost.ts";
import type { RuleNode } from "./cel/rule-node.ts";
import { maxOccurrences } from "./cel/schema-sizes.ts";

const expressionCostMax = 10_000_000;
const schemaCostMax = 100_000_000;

interface ExpressionCost {
  readonly path: string;
  readonly field: "rule" | "messageExpression";
  readonly cost: number;
}

/** Checks the estimated cost of each CEL expression in a schema, and their total, against kube-apiserver's limits. */
export function validateRuleCosts(root: RuleNode, path: string): StatusCause[] {
  const costs = [...expressionCosts(root, path, 1)];
  const causes = costs
    .filter(({ cost }) => cost > expressionCostMax)
    .map((each) => overBudget(each.path, `estimated ${each.field} cost`, each.cost / expressionCostMax));
  const total = costs.reduce((sum, { cost }) => sum + cost, 0);
  if (total <= schemaCostMax) return causes;
  const largest = costs
    .filter(({ cost }) => cost >= schemaCostMax / 100)
    .sort((a, b) => b.cost - a.cost)
    .slice(0, 4);
  const detail = "contributed to estimated rule cost total exceeding cost limit for entire OpenAPIv3 schema";
  const subject = "x-kubernetes-validations estimated rule cost total for entire OpenAPIv3 schema";
  return [
    ...causes,
    ...largest.map((each) => forbiddenField(each.path, detail)),
    overBudget(path, subject, total / schemaCostMax),
  ];
}

/** `occurrences` is how often the node can occur in an object, or `undefined` within an unbounded list or map. */
function* expressionCosts(
  { node, rules, properties, additional, items }: RuleNode,
  path: string,
  occurrences: number | undefined,
): Iterable<ExpressionCost> {
  for (const { rule, index, predicate, message } of rules) {
    const at = `${path}.x-kubernetes-validations[${index}]`;
    const variables = rule.optionalOldSelf === true ? { self: node } : { self: node, oldSelf: node };
    const cost = estimateCost(predicate.parse(), variables) * (occurrences ?? maxOccurrences(node));
    yield { path: `${at}.rule`, field: "rule", cost };
    if (message === undefined) continue;
    const field = "messageExpression";
    yield { path: `${at}.${field}`, field, cost: estimateCost(message.parse(), variables) };
  }
  const times = (count: number | undefined): number | undefined =>
    occurrences === undefined || count === undefined ? undefined : occurrences * Number(count);
  for (const [name, child] of properties) {
    yield* expressionCosts(child, `${path}.properties[${name}]`, occurrences);
  }
  if (additional !== undefined) {
    yield* expressionCosts(additional, `${path}.additionalProperties`, times(node.schema.maxProperties));
  }
  if (items !== undefined) yield* expressionCosts(items, `${path}.items`, times(node.schema.maxItems));
}

function overBudget(path: string, subject: string, factor: number): StatusCause {
  const amount = factor > 100 ? "more than 100" : factor.toFixed(factor < 1.5 ? 6 : 1);
  return forbiddenField(
    path,
    `${subject} exceeds budget by factor of ${amount}x (try simplifying the rule, or adding maxItems, maxProperties, and maxLength where arrays, maps, and strings are declared)`,
  );
}
