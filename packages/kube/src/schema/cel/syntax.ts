import type { ASTNode } from "@marcbachmann/cel-js";

/** The functions in each namespace. `sets.contains(a, b)` parses as a method call, but `sets` is not a value. */
const namespaced =
  /^(?:sets\.(?:contains|equivalent|intersects)|lists\.range|strings\.quote|ip\.isCanonical|jsonpatch\.escapeKey|optional\.(?:of|none|ofNonZeroValue|unwrap)|format\.(?:named|dns\w+|qualifiedName|labelValue|uri|uuid|byte|date|datetime))$/;

/** A function call. A method's receiver is its first operand. */
export interface Call {
  /** The function's name, including its namespace. */
  readonly name: string;
  readonly isMethod: boolean;
  readonly operands: readonly ASTNode[];
}

export function callOf(node: Extract<ASTNode, { readonly op: "call" | "rcall" }>): Call {
  if (node.op === "call") return { name: node.args[0], isMethod: false, operands: node.args[1] };
  const [name, receiver, args] = node.args;
  const qualified = receiver.op === "id" ? `${receiver.args}.${name}` : "";
  return namespaced.test(qualified)
    ? { name: qualified, isMethod: false, operands: args }
    : { name, isMethod: true, operands: [receiver, ...args] };
}

/** Returns the regular expression that a call takes as a literal. */
export function literalPattern({ name, operands: [, pattern] }: Call): string | undefined {
  const isLiteral = ["matches", "find", "findAll"].includes(name) && pattern?.op === "value";
  return isLiteral && typeof pattern.args === "string" ? pattern.args : undefined;
}

/** A macro call that evaluates `body` for each item of `range`. */
export interface Comprehension {
  readonly name: string;
  readonly range: ASTNode;
  /** One variable for the list item or map key, or two for the index or key and the value. */
  readonly variables: readonly [string, string?];
  /** The predicate or the transform. A transform may be preceded by a filter. */
  readonly body: readonly ASTNode[];
}

/** The number of variables of each comprehension macro, by name and number of arguments. */
const variableCounts: ReadonlyMap<string, number> = new Map([
  ..."all/2 exists/2 exists_one/2 map/2 map/3 filter/2 sortBy/2 optMap/2 optFlatMap/2"
    .split(" ")
    .map((macro) => [macro, 1] as const),
  ...["all/3", "exists/3", "exists_one/3", "existsOne/3"].map((macro) => [macro, 2] as const),
  ...["transformList", "transformMap", "transformMapEntry"].flatMap((name) => [
    [`${name}/3`, 2] as const,
    [`${name}/4`, 2] as const,
  ]),
]);

/** Returns `undefined` for any other call. @throws Error if the variables are not distinct identifiers. */
export function comprehensionOf({ name, isMethod, operands }: Call): Comprehension | undefined {
  const [range, ...args] = operands;
  const count = variableCounts.get(`${name}/${args.length}`);
  if (!isMethod || range === undefined || count === undefined) return undefined;
  const [first = "", second] = args.slice(0, count).map((arg) => {
    if (arg.op !== "id") throw new Error(`argument of ${name} must be a simple name`);
    return arg.args;
  });
  if (first === second) throw new Error(`duplicate variable name: ${first}`);
  return {
    name,
    range,
    variables: second === undefined ? [first] : [first, second],
    body: args.slice(count),
  };
}

const optionalMark = "__optional";

/** A comment, a string literal (even if unterminated), the start of an object literal, a word or a symbol. */
const token =
  /\/\/.*|[rR]("""|'''|"|')[^]*?(?:\1|$)|("""|'''|"|')(?:\\[^]?|[^\\])*?(?:\2|$)|(?:Object|JSONPatch)(?:\.\w+){0,99}\s*\{|\w+|\S/g;

/**
 * Replaces the syntax that the library cannot parse. The `?` in `[?a]` and `{?k: v}` becomes the start of a conditional,
 * which `optionalElement` recognizes. The literals of mutating admission policies, such as `Object.spec{a: 1}`, become
 * maps.
 */
export function parsableText(expression: string): string {
  const open: ("literal" | "object" | "other")[] = [];
  let previous = "(";
  let startsElement = false;
  return expression.replace(token, (text) => {
    if (text.startsWith("//")) return text;
    if (startsElement && text === "?") return `${optionalMark} ? 0 : `;
    const isField = startsElement && open.at(-1) === "object" && /^\w+$/.test(text);
    const isObject = /^\w.*\{$/s.test(text);
    const isIndex = previous !== "in" && /[\w)\]}"']$/.test(previous);
    if (isObject) open.push("object");
    else if (text === "{" || (text === "[" && !isIndex)) open.push("literal");
    else if (text === "[" || text === "(") open.push("other");
    else if (")]}".includes(text)) open.pop();
    startsElement = (isObject || "[{,".includes(text)) && open.at(-1) !== "other";
    previous = text;
    return isObject ? "{" : isField ? `"${text}"` : text;
  });
}

/** Returns the expression after the `?` of an optional list element or map key. */
export function optionalElement(node: ASTNode): ASTNode | undefined {
  const isMarked = node.op === "?:" && node.args[0].op === "id" && node.args[0].args === optionalMark;
  return isMarked ? node.args[2] : undefined;
}

/** True if the expression references the variable. */
export function mentions(node: ASTNode, variable: string): boolean {
  return (
    (node.op === "id" && node.args === variable) ||
    childrenOf(node).some((child) => mentions(child, variable))
  );
}

/** An upper limit on the levels of lists, maps and optionals that an expression wraps around its inputs. */
export function nestingOf(node: ASTNode): number {
  const levels = childrenOf(node).map(nestingOf);
  const deepest = levels.reduce((max, level) => Math.max(max, level), 0);
  if (node.op === "list" || node.op === "map") return 1 + deepest;
  if (node.op !== "call" && node.op !== "rcall") return deepest;
  const call = callOf(node);
  // The body of a macro can wrap the value of its variable again.
  if (call.name === "bind" || comprehensionOf(call) !== undefined)
    return levels.reduce((sum, level) => sum + level, 1);
  return /^(?:optional\.of|first$|last$)/.test(call.name) ? 1 + deepest : deepest;
}

export function childrenOf(node: ASTNode): readonly ASTNode[] {
  if (node.op === "value" || node.op === "id") return [];
  if (node.op === "." || node.op === ".?") return [node.args[0]];
  if (node.op === "call" || node.op === "rcall") return callOf(node).operands;
  if (node.op === "!_" || node.op === "-_") return [node.args];
  return node.op === "map" ? node.args.flat() : node.args;
}
