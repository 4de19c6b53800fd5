import type { ASTNode } from "@marcbachmann/cel-js";
import { compilePattern } from "../pattern.ts";
import { celDuration } from "./cel-value.ts";
import {
  type Call,
  type Comprehension,
  callOf,
  childrenOf,
  comprehensionOf,
  literalPattern,
  optionalElement,
} from "./syntax.ts";

/** Library functions that are unbounded or differ from Kubernetes. Their replacements have the prefix `__`. */
const replaced = new Set(["matches", "duration", "join", "lowerAscii", "upperAscii", "getDayOfYear"]);
/** The values of identifiers that contain a dot. */
const qualifiedNames: ReadonlyMap<string, string> = new Map([
  ["authorizer.requestResource", "authorizer.__requestResource()"],
  ["net.IP", 'type(ip("::"))'],
  ["net.CIDR", 'type(cidr("::/0"))'],
]);
/** Functions that do not read the items of a list or map argument. */
const shallow = new Set(["size", "dyn", "type", "first", "last", "or", "orValue", "optional.of"]);
/** Methods that search a string for their first argument. */
const searches = new Set(["contains", "indexOf", "lastIndexOf", "replace", "split"]);
/** Timestamp methods that take a time zone. */
const zoned = /^get(?:Date|DayOf(?:Month|Week|Year)|FullYear|Month|Hours|Minutes|Seconds)$/;

const isShortLiteral = (node: ASTNode): boolean => node.op === "value" && node.end - node.start < 100;

/**
 * Rewrites an expression so that it reports its cost and uses only the syntax that the library implements. The range of
 * a comprehension is wrapped in `__walk(range, stepsPerItem)`, and an operand with a size-dependent cost in `__read` or
 * `__text`. For example, `self.all(h, h < 'x')` becomes `__walk(self, 3).all(h, (__text(h) < "x"))`.
 *
 * With `strict`, the result is only for type checking: it also checks the field in `has(a.field)`, and literal regular
 * expressions and durations.
 *
 * The library's own printer is not used, because it drops the parentheses in `a - (b - c)`.
 *
 * @throws Error if the expression is invalid.
 */
export function rewriteExpression(root: ASTNode, strict: boolean): string {
  return text(root);

  function text(node: ASTNode): string {
    switch (node.op) {
      case "value":
        return literalText(node.args);
      case "id":
        return identifier(node.args);
      case ".":
      case ".?":
        return (
          (node.args[0].op === "id"
            ? qualifiedNames.get(`${node.args[0].args}.${node.args[1]}`)
            : undefined) ?? `${text(node.args[0])}${node.op}${node.args[1]}`
        );
      case "[]":
      case "[?]":
        return `${text(node.args[0])}${node.op.slice(0, -1)}${text(node.args[1])}]`;
      case "call":
      case "rcall":
        return callText(callOf(node));
      case "list":
        return listText(node.args);
      case "map":
        return `__merge([${node.args.map(entryText).join(", ")}])`;
      case "?:":
        return `(${text(node.args[0])} ? ${text(node.args[1])} : ${text(node.args[2])})`;
      case "!_":
      case "-_":
        return `(${node.op.charAt(0)}${text(node.args)})`;
      case "==":
      case "!=":
        return `(${node.op === "!=" ? "!" : ""}__equals(${node.args.map(text).join(", ")}))`;
      case "in":
        return `__in(${node.args.map(text).join(", ")})`;
      case "+":
        return `(${node.args.map((operand) => charging("__read", operand)).join(" + ")})`;
      case "<":
      case "<=":
      case ">":
      case ">=":
        return `(${node.args.map((operand) => charging("__text", operand)).join(` ${node.op} `)})`;
      case "-":
      case "*":
      case "/":
      case "%":
      case "&&":
      case "||":
        return `(${chainText(node.op, node.args)})`;
    }
  }

  /** Keeps a chain of one operator flat. Parenthesizing each step would nest as deep as the chain is long. */
  function chainText(op: string, [left, right]: readonly [ASTNode, ASTNode]): string {
    const leftText = left.op === op ? chainText(op, left.args as [ASTNode, ASTNode]) : text(left);
    return `${leftText} ${op} ${text(right)}`;
  }

  function charging(macro: "__read" | "__text", node: ASTNode): string {
    return isShortLiteral(node) ? text(node) : `${macro}(${text(node)})`;
  }

  function listText(items: readonly ASTNode[]): string {
    if (!items.some(optionalElement)) return `[${items.map(text).join(", ")}]`;
    const optionals = items.map((item) => {
      const optional = optionalElement(item);
      return optional === undefined ? `optional.of(${text(item)})` : text(optional);
    });
    return `[${optionals.join(", ")}].unwrapOpt()`;
  }

  function entryText([key, value]: readonly [ASTNode, ASTNode]): string {
    const optionalKey = optionalElement(key);
    return `${optionalKey === undefined ? "__entry" : "__optionalEntry"}(${text(optionalKey ?? key)}, ${text(value)})`;
  }

  function callText(call: Call): string {
    const { name, isMethod, operands } = call;
    const comprehension = comprehensionOf(call);
    if (comprehension !== undefined) return comprehensionText(comprehension);
    const [first, second] = operands;
    if (name === "has" && !isMethod) {
      if (first?.op !== "." || operands.length > 1) throw new Error("invalid argument to has() macro");
      return strict ? `__has(${text(first)}, "")` : `__has(${text(first.args[0])}, "${first.args[1]}")`;
    }
    if (name === "bind" && isMethod) return `cel.bind(${operands.slice(1).map(text).join(", ")})`;
    if (strict) checkLiteralArgument(call);
    const texts = operands.map((operand) => charging(shallow.has(name) ? "__text" : "__read", operand));
    const isInternal = replaced.has(name) || name.includes(".");
    const callee = isInternal ? `__${name.replace(".", "_")}` : identifier(name);
    if (!isMethod) return `${callee}(${texts.join(", ")})`;
    const [receiver, ...args] = texts;
    if (zoned.test(name) && args.length === 1) return `__inZone(${texts.join(", ")}).${callee}()`;
    // The charge for reading the receiver covers the search for a short needle.
    if (searches.has(name) && second !== undefined && !isShortLiteral(second)) {
      const charged = args.with(0, `__needle(__searched, ${args[0]})`);
      return `cel.bind(__searched, ${receiver}, __searched.${callee}(${charged.join(", ")}))`;
    }
    return `${receiver}.${callee}(${args.join(", ")})`;
  }

  function comprehensionText({ name, range, variables, body }: Comprehension): string {
    const [key, value] = [identifier(variables[0]), variables[1] && identifier(variables[1])];
    const steps = body.reduce((sum, part) => sum + expressionSize(part), 0);
    const parts = body.map(text);
    const walk = (items: string, macro: string, args: readonly string[] = parts): string =>
      `__walk(${items}, ${steps}).${macro}(${key}, ${args.join(", ")})`;
    const withRange = (rest: string): string => `cel.bind(__range, ${text(range)}, ${rest})`;

    if (name === "sortBy") return withRange(`__sortBy(__range, ${walk("__range", "map")})`);
    if (name === "optMap" || name === "optFlatMap") {
      const mapped = walk(`[${text(range)}].unwrapOpt()`, "map");
      return `${mapped}${name === "optFlatMap" ? ".unwrapOpt()" : ""}.first()`;
    }
    if (value === undefined) return walk(text(range), name);

    // A comprehension with two variables iterates over the keys, and looks up each value.
    if (name === "transformMap") parts.push(`__entry(${key}, ${parts.pop()})`);
    const bound = parts.map((part) => `cel.bind(${value}, __range[${key}], ${part})`);
    const macro = name.startsWith("transform") ? "map" : name.replace("One", "_one");
    const result = withRange(walk("__keys(__range)", macro, bound));
    return name.startsWith("transformMap") ? `__merge(${result})` : result;
  }
}

/** Undoes the renaming of functions in an error message. */
export function withOriginalNames(message: string): string {
  return message.replace(/\b__(?:([a-z]+)_)?(\w+\()/, (_, namespace: string | undefined, name: string) =>
    namespace === undefined ? name : `${namespace}.${name}`,
  );
}

/** Names with the prefix `__` are reserved for rewritten expressions. */
function identifier(name: string): string {
  if (name.startsWith("__")) throw new Error(`undeclared reference to '${name}'`);
  return name;
}

function checkLiteralArgument(call: Call): void {
  const pattern = literalPattern(call);
  if (pattern !== undefined) compilePattern(pattern);
  const [argument] = call.operands;
  if (argument?.op !== "value" || typeof argument.args !== "string") return;
  if (call.name === "duration" && celDuration(argument.args) === undefined) {
    throw new Error("invalid duration argument");
  }
}

/** Counts AST nodes, which is the cost of one evaluation excluding nested comprehensions. */
function expressionSize(node: ASTNode): number {
  return 1 + childrenOf(node).reduce((sum, child) => sum + expressionSize(child), 0);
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
