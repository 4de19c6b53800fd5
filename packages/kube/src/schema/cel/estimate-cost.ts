import type { ASTNode } from "@marcbachmann/cel-js";
import type { SchemaNode } from "../schema-node.ts";
import { fieldIdentifiers } from "./field-escaping.ts";
import { maxSizeOf } from "./schema-sizes.ts";
import { type Call, type Comprehension, callOf, comprehensionOf, optionalElement } from "./syntax.ts";

/** What is known about a subexpression. An unknown size is 0. */
interface Estimate {
  readonly cost: number;
  /** The largest length of the value. */
  readonly size: number;
  readonly kind?: "string" | "list" | undefined;
  /** The value's schema, if it is a part of `self`. */
  readonly node?: SchemaNode | undefined;
}

type Scope = ReadonlyMap<string, Estimate>;

/**
 * Estimates the worst-case cost of an expression in kube-apiserver's units. `variables` has the schema of each variable.
 * Where kube-apiserver does not know a size it assumes the maximum, and this assumes 0. So the result never exceeds
 * kube-apiserver's, and a rule that it accepts is not rejected here.
 */
export function estimateCost(ast: ASTNode, variables: Readonly<Record<string, SchemaNode>>): number {
  return estimate(ast, new Map(Object.entries(variables).map(([name, node]) => [name, valueOf(node, 0)])))
    .cost;
}

const traversal = (size: number): number => Math.ceil(size * 0.1);
const sum = (parts: readonly Estimate[]): number => parts.reduce((total, { cost }) => total + cost, 0);
const unknown: Estimate = { cost: 0, size: 0 };

const fields = new WeakMap<SchemaNode, ReadonlyMap<string | undefined, SchemaNode>>();

function fieldsOf({ properties }: SchemaNode): ReadonlyMap<string | undefined, SchemaNode> {
  return new Map(properties.entries().map(([name, field]) => [fieldIdentifiers(name)[0], field]));
}

function valueOf(node: SchemaNode | string | undefined, cost: number): Estimate {
  if (typeof node !== "object") return { cost, size: 0 };
  const { type, format } = node.schema;
  const isText = type === "string" && !["date", "date-time", "duration"].includes(format ?? "");
  return {
    cost,
    size: maxSizeOf(node),
    node,
    kind: isText ? "string" : type === "array" ? "list" : undefined,
  };
}

function estimate(node: ASTNode, scope: Scope): Estimate {
  const all = (nodes: readonly ASTNode[]): Estimate[] =>
    nodes.map((each) => estimate(optionalElement(each) ?? each, scope));
  if (node.op === "value") {
    const { args: value } = node;
    return typeof value === "string"
      ? { cost: 0, size: Array.from(value).length, kind: "string" }
      : { cost: 0, size: value instanceof Uint8Array ? value.length : 1 };
  }
  if (node.op === "id") return { size: 0, ...scope.get(node.args), cost: 1 };
  if (node.op === "." || node.op === ".?") {
    const { cost, node: parent } = estimate(node.args[0], scope);
    if (node.op === ".?") return { cost: cost + 1, size: 0 };
    if (parent === undefined) return { cost, size: 0 };
    return valueOf(fields.getOrInsertComputed(parent, fieldsOf).get(node.args[1]), cost + 1);
  }
  if (node.op === "call" || node.op === "rcall") return estimateCall(callOf(node), scope);
  if (node.op === "list") return { cost: 10 + sum(all(node.args)), size: node.args.length, kind: "list" };
  if (node.op === "map") return { cost: 30 + sum(all(node.args.flat())), size: node.args.length };
  if (node.op === "!_" || node.op === "-_") {
    // The parser folds negative literals and double negations.
    const isFolded = node.args.op === "value" || node.args.op === node.op;
    return { cost: isFolded ? 0 : 1 + estimate(node.args, scope).cost, size: 0 };
  }
  return estimateOperator(node.op, all(node.args));
}

function estimateOperator(op: string, operands: readonly Estimate[]): Estimate {
  const [a = unknown, b = unknown, c = unknown] = operands;
  const cost = sum(operands);
  const kind = a.kind ?? b.kind;
  const comparison = traversal(Math.min(a.size, b.size));
  // Two operands of unknown type may be empty strings, which are free.
  const scalarCost = [a, b].some(({ node, size }) => node !== undefined || size > 0) ? 1 : 0;
  switch (op) {
    case "[]":
      return valueOf(a.node?.items ?? a.node?.additional, cost + 1);
    case "?:":
      return { cost: a.cost + Math.max(b.cost, c.cost), size: Math.max(b.size, c.size), kind: b.kind };
    case "&&":
    case "||":
      return { cost, size: 1 };
    case "==":
    case "!=":
      return { cost: cost + comparison, size: 1 };
    case "in":
      return { cost: cost + (b.kind === "list" ? b.size : 0), size: 1 };
    case "+": {
      const size = kind === undefined ? 0 : a.size + b.size;
      return { cost: cost + (kind === "string" ? traversal(size) : scalarCost), size, kind };
    }
    default:
      return { cost: cost + (kind === "string" ? comparison : scalarCost), size: 1 };
  }
}

/** The cost of a function besides its operands, and its result. The default is a cost of 1 and an unknown result. */
type FunctionEstimate = (first: Estimate, second: Estimate) => Partial<Estimate>;

const itemSize = ({ node }: Estimate): number => {
  const item = valueOf(node?.items, 0);
  return item.kind === "string" ? item.size : 0;
};

const functionGroups: Readonly<Record<string, FunctionEstimate>> = {
  "lowerAscii upperAscii substring trim": ({ size }) => ({ cost: traversal(size), size, kind: "string" }),
  "url cidr isIP isCIDR ip quantity isQuantity semver isSemver bytes format strings.quote": ({ size }) => ({
    cost: traversal(size),
  }),
  "startsWith endsWith containsIP containsCIDR": (_, { size }) => ({ cost: traversal(size) }),
  "replace ip.isCanonical": ({ size }) => ({ cost: traversal(2 * size) }),
  split: ({ size }) => ({ cost: traversal(2 * size), size, kind: "list" }),
  join: (list) => ({ cost: traversal(list.size * itemSize(list)), size: list.size * itemSize(list) }),
  contains: (text, part) => ({ cost: traversal(text.size) * traversal(part.size) }),
  "matches find findAll": (text, pattern) => ({
    cost: traversal(text.size + 1) * Math.ceil(pattern.size / 4),
  }),
  validate: (_, { size }) => ({ cost: traversal(size) * 32 }),
  "isSorted sum min max indexOf lastIndexOf": (target) => ({
    cost: target.kind === "list" ? target.size * (1 + traversal(itemSize(target))) : traversal(target.size),
  }),
  "sort distinct": ({ size }) => ({ cost: size * size }),
  "sets.contains sets.intersects": (a, b) => ({ cost: 1 + a.size * b.size }),
  "sets.equivalent": (a, b) => ({ cost: 1 + 2 * a.size * b.size }),
};

const functions: ReadonlyMap<string, FunctionEstimate> = new Map(
  Object.entries(functionGroups).flatMap(([names, rule]) => names.split(" ").map((name) => [name, rule])),
);

function estimateCall(call: Call, scope: Scope): Estimate {
  const comprehension = comprehensionOf(call);
  if (comprehension !== undefined) return estimateComprehension(comprehension, scope);
  const { name, isMethod } = call;
  const [first] = call.operands;
  if (name === "has" && first?.op === ".") return { cost: estimate(first.args[0], scope).cost, size: 1 };
  const operands = call.operands.map((operand) => estimate(operand, scope));
  // kube-apiserver has no estimate for `matches(text, pattern)`.
  const rule = name === "matches" && !isMethod ? undefined : functions.get(name);
  const { cost = 1, size = 0, kind } = rule?.(operands[0] ?? unknown, operands[1] ?? unknown) ?? {};
  // The limit in `split(separator, limit)` bounds the result.
  return { cost: cost + sum(operands), size: name === "split" && operands.length > 2 ? 0 : size, kind };
}

/** The cost of one iteration of a macro besides its body. It is at least 2 for the others. */
const iterationCosts: ReadonlyMap<string, number> = new Map(
  Object.entries({ all: 3, exists: 4, map: 12, filter: 13, transformList: 12 }),
);

function estimateComprehension({ name, range, variables, body }: Comprehension, scope: Scope): Estimate {
  const over = estimate(range, scope);
  const [first, second] = variables;
  const inner = new Map(scope).set(first, unknown);
  if (second !== undefined) inner.set(second, valueOf(over.node?.items ?? over.node?.additional, 0));
  else if (over.kind === "list") inner.set(first, valueOf(over.node?.items, 0));
  const step = (iterationCosts.get(name) ?? 2) + sum(body.map((part) => estimate(part, inner)));
  const cost = over.cost + 1 + over.size * step;
  const isList = ["map", "filter", "transformList"].includes(name);
  return isList ? { cost: cost + 10, size: over.size, kind: "list" } : { cost, size: 0 };
}
