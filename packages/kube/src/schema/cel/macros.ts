import { type ASTNode, type Environment, Optional } from "@marcbachmann/cel-js";
import { charge, readCost, textCost } from "./cost-meter.ts";
import { equalCelValues, includesCelValue } from "./equal-cel-values.ts";

/** A type as the library's checker represents it. */
interface Type {
  readonly kind: string;
  readonly name: string;
  readonly keyType?: Type;
  readonly valueType?: Type;
  matches(other: Type): boolean;
}

/** A function with its own typing rule, which an overload signature cannot express for `dyn` arguments. */
interface Macro {
  readonly arity: 1 | 2;
  /** The operator that the macro implements, for error messages. */
  readonly operator?: string;
  /** Returns the name of the result type, or `undefined` if the argument types are invalid. */
  readonly type: (first: Type, second: Type) => string | undefined;
  readonly evaluate: (first: never, second: never) => unknown;
}

const comparable = (a: Type | undefined, b: Type): boolean =>
  a === undefined || a.name === "null" || b.name === "null" || a.matches(b) || b.matches(a);

/** CEL does not allow lists, maps or optionals as map keys. With them, each `{x: x}` would double the size of a type, which is also built at run time. */
const keyProblem = "a map key must not be a list, a map or an optional; use a string, an int or a bool";

/** The functions that rewritten expressions call; see `rewriteExpression`. */
const macros: Readonly<Record<string, Macro>> = {
  __read: {
    arity: 1,
    type: ({ name }) => name,
    evaluate: (value: unknown) => charged(value, readCost(value)),
  },
  __text: {
    arity: 1,
    type: ({ name }) => name,
    evaluate: (value: unknown) => charged(value, textCost(value)),
  },
  __needle: {
    arity: 2,
    type: (_, { name }) => name,
    evaluate: (text: unknown, needle: unknown) => charged(needle, searchCost(text, needle)),
  },
  __walk: {
    arity: 2,
    type: ({ name }) => name,
    evaluate: (range: unknown, steps: bigint) => charged(range, 1 + lengthOf(range) * Number(steps)),
  },
  __keys: {
    arity: 1,
    type: ({ kind, keyType }) => `list<${kind === "list" ? "int" : (keyType?.name ?? "dyn")}>`,
    evaluate: (range: unknown) => {
      if (Array.isArray(range)) return range.map((_, index) => BigInt(index));
      if (range instanceof Map) return [...range.keys()] as unknown[];
      throw new Error("no such overload");
    },
  },
  __merge: {
    arity: 1,
    type: ({ valueType }) => {
      if (valueType?.keyType?.valueType !== undefined) throw new Error(keyProblem);
      return valueType?.kind === "map" ? valueType.name : "map";
    },
    evaluate: mergeMaps,
  },
  __has: { arity: 2, type: () => "bool", evaluate: hasField },
  __equals: {
    operator: "==",
    arity: 2,
    type: (a, b) => (comparable(a, b) ? "bool" : undefined),
    evaluate: equalCelValues,
  },
  __in: {
    operator: "in",
    arity: 2,
    type: (item, { kind, keyType, valueType }) =>
      ["list", "map", "dyn"].includes(kind) && comparable(keyType ?? valueType, item) ? "bool" : undefined,
    evaluate: (item: unknown, container: unknown) => {
      if (Array.isArray(container)) return includesCelValue(container, item);
      if (container instanceof Map) return container.has(item);
      throw new Error("no such overload");
    },
  },
};

export function registerMacros(env: Environment): void {
  for (const [name, { arity, operator, type, evaluate }] of Object.entries(macros)) {
    const signature = `${name}(${arity === 1 ? "ast" : "ast, ast"}): dyn`;
    env.registerFunction(signature, ({ args }: { args: [ASTNode, ASTNode?] }) => ({
      async: false,
      typeCheck(
        checker: { check(node: unknown, scope: unknown): Type; getType(name: string): Type },
        _: unknown,
        scope: unknown,
      ) {
        const types = args.map((arg) => checker.check(arg, scope)) as [Type, Type];
        const result = type(...types);
        if (result !== undefined) return checker.getType(result);
        throw new Error(`no such overload: ${types[0].name} ${operator ?? name} ${types[1].name}`);
      },
      evaluate: (evaluator: { run(node: unknown, scope: unknown): never }, _: unknown, scope: unknown) =>
        evaluate(evaluator.run(args[0], scope), (args[1] && evaluator.run(args[1], scope)) as never),
    }));
  }
}

function charged(value: unknown, cost: number): unknown {
  charge(cost);
  return value;
}

/** A substring search compares at worst the whole needle at each position, about 1,000 characters per step. */
function searchCost(text: unknown, needle: unknown): number {
  if (typeof text !== "string" || typeof needle !== "string") return 0;
  return Math.floor((Math.max(text.length - needle.length, 0) * needle.length) / 1_000);
}

function lengthOf(range: unknown): number {
  if (Array.isArray(range)) return range.length;
  if (range instanceof Map) return range.size;
  return typeof range === "object" && range !== null ? Object.keys(range).length : 1;
}

function mergeMaps(maps: readonly ReadonlyMap<unknown, unknown>[]): Map<unknown, unknown> {
  const merged = new Map<unknown, unknown>();
  for (const map of maps) {
    charge(map.size);
    for (const [key, value] of map) {
      if (Array.isArray(key) || key instanceof Map || key instanceof Optional) throw new Error(keyProblem);
      if (merged.has(key)) throw new Error(`insert failed: key ${String(key)} already exists`);
      merged.set(key, value);
    }
  }
  return merged;
}

function hasField(operand: unknown, name: string): boolean {
  if (operand instanceof Optional) return hasField(operand.orValue(undefined), name);
  if (operand instanceof Map) return operand.has(name);
  return typeof operand === "object" && operand !== null && Object.hasOwn(operand, name);
}
