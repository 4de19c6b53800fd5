import type { ASTNode, Environment } from "@marcbachmann/cel-js";
import type { CostMeter } from "./cost-meter.ts";
import { rewriteExpression, withOriginalNames } from "./rewrite-expression.ts";
import { parsableText } from "./syntax.ts";

const expressionCharactersMax: number = 100_000;

export interface Expression {
  readonly ast: ASTNode;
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
    const { ast } = env.parse(parsableText(text));
    const program = env.parse(rewriteExpression(ast, strict));
    const checked = program.check();
    if (!checked.valid) throw checked.error;
    // A single letter is a type parameter that a `dyn` argument left unresolved.
    if (type !== undefined && checked.type !== type && !/^(?:dyn|[A-Z])$/.test(checked.type ?? "")) {
      return { problem: `cel expression must evaluate to a ${type}` };
    }
    return { ast, run: (variables, meter) => meter.run(() => program(variables)) };
  } catch (error) {
    return { problem: `compilation failed: ${errorMessage(error)}` };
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
