import type { ASTNode, Environment } from "@marcbachmann/cel-js";
import { SizedCache } from "../sized-cache.ts";
import { celEnvironment } from "./cel-environment.ts";
import type { CostMeter } from "./cost-meter.ts";
import { rewriteExpression, withOriginalNames } from "./rewrite-expression.ts";
import { callOf, childrenOf, literalPattern, nestingOf, parsableText } from "./syntax.ts";

const expressionCharactersMax: number = 100_000;
/** The type checker builds a name for each level, so its work is quadratic in the nesting. */
const nestingMax: number = 100;

/** The limit on the total length of the expressions of one CRD. */
export const sourceCharactersMax: number = 200_000;

/** A syntax tree is over 100 times larger than its source, so only those of recently run expressions are kept. */
const programs = new SizedCache<symbol, Program>(1.25 * sourceCharactersMax);

type Program = ReturnType<Environment["parse"]>;

export interface Expression {
  /** Returns a new syntax tree of the source. */
  readonly parse: () => ASTNode;
  /** @throws CostError if a cost limit is exceeded, and Error if evaluation fails. */
  readonly run: (variables: Readonly<Record<string, unknown>>, meter: CostMeter) => unknown;
}

export interface ExpressionOptions {
  /** The type that the result must have. */
  readonly type?: "bool" | "string" | undefined;
  /** Adds the checks that only new expressions must pass; see `rewriteExpression`. The result must not be run. */
  readonly strict?: boolean;
}

/** Parses and type-checks an expression. */
export function compileExpression(
  text: string,
  env: Environment,
  { type, strict = false }: ExpressionOptions,
): Expression | { readonly problem: string } {
  try {
    if (text.length > expressionCharactersMax) {
      throw new Error(`the expression is longer than ${expressionCharactersMax} characters`);
    }
    const parse = (): ASTNode => env.parse(parsableText(text)).ast;
    const ast = parse();
    if (nestingOf(ast) > nestingMax) {
      throw new Error(
        `the expression nests lists, maps and macros over ${nestingMax} levels deep; split or simplify it`,
      );
    }
    const rewritten = rewriteExpression(ast, strict);
    const checked = env.check(rewritten);
    if (!checked.valid) throw checked.error;
    // A single letter is a type parameter that a `dyn` argument left unresolved.
    if (type !== undefined && checked.type !== type && !/^(?:dyn|[A-Z])$/.test(checked.type ?? "")) {
      return { problem: `cel expression must evaluate to a ${type}` };
    }
    const key = Symbol();
    const program = (): Program => programs.get(key, text.length, () => checkedProgram(rewritten, env));
    return { parse, run: (variables, meter) => meter.run(() => program()(variables)) };
  } catch (error) {
    return { problem: `compilation failed: ${errorMessage(error)}` };
  }
}

function checkedProgram(text: string, env: Environment): Program {
  const program = env.parse(text);
  program.check();
  return program;
}

/** Returns the literal regular expressions in an expression. An invalid expression has none. */
export function literalPatterns(text: string): string[] {
  const below = (node: ASTNode): string[] => {
    const own = node.op === "call" || node.op === "rcall" ? literalPattern(callOf(node)) : undefined;
    return childrenOf(node)
      .flatMap(below)
      .concat(own ?? []);
  };
  try {
    return /matches|find/.test(text) ? below(celEnvironment().parse(parsableText(text)).ast) : [];
  } catch {
    return [];
  }
}

/** Returns an error's message. For library errors that is `summary`, because `message` also quotes the source. */
export function errorMessage(error: unknown): string {
  if (error instanceof RangeError) return "the expression is nested too deeply";
  if (!(error instanceof Error)) return String(error);
  const message = "summary" in error ? String(error.summary) : error.message;
  return withOriginalNames(message)
    .replace(/^No such key/, "no such key")
    .replace(/^Unknown variable: (.*)/, "undeclared reference to '$1'");
}
