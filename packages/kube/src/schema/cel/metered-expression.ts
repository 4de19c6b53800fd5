import type { ASTNode } from "@marcbachmann/cel-js";

/** The prefix of identifiers that are reserved for rewritten rules. */
const meteredPrefix: string = "metered";

/** Unbounded library functions and their metered replacements. */
const replaced: ReadonlyMap<string, string> = new Map([
  ["matches", "meteredMatches"],
  ["duration", "meteredDuration"],
]);

/** Comprehension macros, which evaluate an expression for each element of the receiver. */
const comprehensions = new Set(["all", "exists", "exists_one", "map", "filter"]);
/** Macros whose arguments are not ordinary values. */
const macros = new Set(["has", "bind", "orValue", "or"]);
/** Receivers that are namespaces rather than values, as in `sets.contains(a, b)`. */
const namespaces = new Set(["cel", "optional", "sets", "google"]);
const readingOperators = new Set(["==", "!=", "in", "+", "<", "<=", ">", ">="]);
const chainedOperators = new Set(["&&", "||"]);

/**
 * Rewrites an expression so that it reports its cost. The range of each comprehension is wrapped in `meteredWalk(range,
 * steps)`, where `steps` is the size of the per-element expression. Each operand with a size-dependent cost is wrapped
 * in `meteredRead(value)`.
 *
 * For example, `self.hosts.all(h, h != '')` becomes `meteredWalk(self.hosts, 4).all(h, (meteredRead(h) != ""))`.
 *
 * The library's own printer is not used, because it drops the parentheses in `a - (b - c)`.
 */
export function meteredExpression(node: ASTNode): string {
  switch (node.op) {
    case "value":
      return literalText(node.args);
    case "id":
      return node.args;
    case ".":
    case ".?":
      return `${meteredExpression(node.args[0])}${node.op}${node.args[1]}`;
    case "[]":
      return `${meteredExpression(node.args[0])}[${meteredExpression(node.args[1])}]`;
    case "[?]":
      return `${meteredExpression(node.args[0])}[?${meteredExpression(node.args[1])}]`;
    case "call":
      return callText(node.args[0], node.args[1]);
    case "rcall":
      return methodText(node.args);
    case "list":
      return `[${node.args.map(meteredExpression).join(", ")}]`;
    case "map": {
      const entries = node.args.map(
        ([key, value]) => `${meteredExpression(key)}: ${meteredExpression(value)}`,
      );
      return `{${entries.join(", ")}}`;
    }
    case "?:": {
      const [condition, then, otherwise] = node.args;
      return `(${meteredExpression(condition)} ? ${meteredExpression(then)} : ${meteredExpression(otherwise)})`;
    }
    case "!_":
      return `(!${meteredExpression(node.args)})`;
    case "-_":
      return `(-${meteredExpression(node.args)})`;
    case "==":
    case "!=":
    case "<":
    case "<=":
    case ">":
    case ">=":
    case "in":
    case "+":
    case "-":
    case "*":
    case "/":
    case "%":
    case "&&":
    case "||":
      return binaryText(node.op, node.args);
  }
}

/** The variable that `presenceText` binds the operand to. */
const elementName = `${meteredPrefix}Element`;

/** True if the expression calls `has` on a field of a computed value, which the library rejects. */
export function hasComputedOperand(node: ASTNode): boolean {
  const isComputedHas =
    node.op === "call" && node.args[0] === "has" && node.args[1].some(selectsFromComputed);
  return isComputedHas || childrenOf(node).some(hasComputedOperand);
}

/** True for `list[0].field` and `f(x).field`, false for `self.list.field`. */
function selectsFromComputed(node: ASTNode): boolean {
  if (node.op !== "." && node.op !== ".?") return false;
  const { op } = operandOf(node);
  return op !== "id";
}

/** Returns the operand at the start of a chain of field selections: `list[0]` for `list[0].a.b`. */
function operandOf(node: ASTNode): ASTNode {
  return node.op === "." || node.op === ".?" ? operandOf(node.args[0]) : node;
}

/** Rewrites `has(list[0].a.b)` to the equivalent `cel.bind(meteredElement, list[0], has(meteredElement.a.b))`. */
function presenceText(node: ASTNode): string {
  const fields = (at: ASTNode): string =>
    at.op === "." || at.op === ".?" ? `${fields(at.args[0])}${at.op}${at.args[1]}` : "";
  return `cel.bind(${elementName}, ${meteredExpression(operandOf(node))}, has(${elementName}${fields(node)}))`;
}

/** Counts AST nodes, which is the cost of one evaluation excluding nested comprehensions. */
function expressionSize(node: ASTNode): number {
  return 1 + childrenOf(node).reduce((sum, child) => sum + expressionSize(child), 0);
}

/** True if the expression references the variable. */
export function mentions(node: ASTNode, variable: string): boolean {
  return (
    (node.op === "id" && node.args === variable) ||
    childrenOf(node).some((child) => mentions(child, variable))
  );
}

/** Returns the first identifier in the expression that is reserved for rewritten rules. */
export function reservedName(node: ASTNode): string | undefined {
  const name =
    node.op === "call" || node.op === "rcall" ? node.args[0] : node.op === "id" ? node.args : undefined;
  if (name?.startsWith(meteredPrefix) === true) return name;
  for (const child of childrenOf(node)) {
    const found = reservedName(child);
    if (found !== undefined) return found;
  }
  return undefined;
}

function childrenOf(node: ASTNode): readonly ASTNode[] {
  switch (node.op) {
    case "value":
    case "id":
      return [];
    case ".":
    case ".?":
      return [node.args[0]];
    case "call":
      return node.args[1];
    case "rcall":
      return [node.args[1], ...node.args[2]];
    case "map":
      return node.args.flat();
    case "!_":
    case "-_":
      return [node.args];
    case "[]":
    case "[?]":
    case "list":
    case "?:":
    case "==":
    case "!=":
    case "<":
    case "<=":
    case ">":
    case ">=":
    case "in":
    case "+":
    case "-":
    case "*":
    case "/":
    case "%":
    case "&&":
    case "||":
      return node.args;
  }
}

function callText(name: string, args: readonly ASTNode[]): string {
  const [presence] = args;
  if (name === "has" && presence !== undefined && selectsFromComputed(presence))
    return presenceText(presence);
  const texts = args.map(macros.has(name) ? meteredExpression : readText);
  return `${replaced.get(name) ?? name}(${texts.join(", ")})`;
}

function methodText([name, receiver, args]: readonly [string, ASTNode, readonly ASTNode[]]): string {
  if (comprehensions.has(name)) {
    const steps = args.reduce((sum, arg) => sum + expressionSize(arg), 0);
    const range = `meteredWalk(${meteredExpression(receiver)}, ${steps})`;
    return `${range}.${name}(${args.map(meteredExpression).join(", ")})`;
  }
  if (macros.has(name))
    return `${meteredExpression(receiver)}.${name}(${args.map(meteredExpression).join(", ")})`;
  const isNamespace = receiver.op === "id" && namespaces.has(receiver.args);
  const receiverText = isNamespace ? meteredExpression(receiver) : readText(receiver);
  return `${receiverText}.${replaced.get(name) ?? name}(${args.map(readText).join(", ")})`;
}

function binaryText(op: string, operands: readonly [ASTNode, ASTNode]): string {
  return `(${chainText(op, operands)})`;
}

/** Keeps `&&` and `||` chains flat. Parenthesizing each step would nest as deep as the chain is long. */
function chainText(op: string, [left, right]: readonly [ASTNode, ASTNode]): string {
  const operand = readingOperators.has(op) ? readText : meteredExpression;
  const isChain = left.op === op && chainedOperators.has(op);
  const leftText = isChain ? chainText(op, left.args as [ASTNode, ASTNode]) : operand(left);
  return `${leftText} ${op} ${operand(right)}`;
}

/** Wraps an operand in `meteredRead`, unless it is a literal. */
function readText(node: ASTNode): string {
  return node.op === "value" ? meteredExpression(node) : `meteredRead(${meteredExpression(node)})`;
}

type Literal = Extract<ASTNode, { readonly op: "value" }>["args"];

function literalText(value: Literal): string {
  if (typeof value === "string") return textLiteral(value);
  if (typeof value === "number") return doubleLiteral(value);
  if (value instanceof Uint8Array) {
    return `b"${Array.from(value, (byte) => `\\x${byte.toString(16).padStart(2, "0")}`).join("")}"`;
  }
  if (typeof value === "object" && value !== null) return `${value.value}u`;
  return String(value);
}

const doubleLiteral = (value: number): string =>
  /^-?\d+$/.test(String(value)) ? `${value}.0` : String(value);

const textLiteral = (value: string): string =>
  `"${value.replace(/["\\\p{Cc}\u2028\u2029]/gu, (char) => `\\u${(char.codePointAt(0) ?? 0).toString(16).padStart(4, "0")}`)}"`;
