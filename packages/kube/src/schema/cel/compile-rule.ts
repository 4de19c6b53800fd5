import type { ASTNode, ParseResult } from "@marcbachmann/cel-js";
import type { ValidationRule } from "../structural-schema.ts";
import type { RuleEnvironment } from "./cel-environment.ts";
import { asksElements, meteredText, mentions, reservedName } from "./metered-expression.ts";

const ruleCharactersMax: number = 10_000;

export interface CompiledRule {
  readonly rule: ValidationRule;
  /** Whether this is a transition rule, which by default runs only if there is an old value. */
  readonly usesOldSelf: boolean;
  readonly holds: Expression;
  readonly message: Expression | undefined;
}

export type Expression = (variables: { readonly self: unknown; readonly oldSelf?: unknown }) => unknown;

/** A compilation error in one field of a rule. */
export interface RuleProblem {
  readonly field: "rule" | "messageExpression";
  readonly message: string;
}

/** Compiles a rule and its message expression in the environment of its schema node. */
export function compileRule(
  rule: ValidationRule,
  env: RuleEnvironment,
): { readonly compiled: CompiledRule } | { readonly problems: readonly RuleProblem[] } {
  const holds = compileExpression(rule.rule, env, "bool");
  const message =
    rule.messageExpression === undefined
      ? undefined
      : compileExpression(rule.messageExpression, env, "string");
  const problems: RuleProblem[] = [];
  if ("problem" in holds) problems.push({ field: "rule", message: holds.problem });
  if (message !== undefined && "problem" in message) {
    problems.push({ field: "messageExpression", message: message.problem });
  }
  if ("problem" in holds || (message !== undefined && "problem" in message)) return { problems };
  return {
    compiled: { rule, usesOldSelf: mentions(holds.ast, "oldSelf"), holds: holds.run, message: message?.run },
  };
}

type Compiled = { readonly run: Expression; readonly ast: ASTNode } | { readonly problem: string };

function compileExpression(text: string, env: RuleEnvironment, type: "bool" | "string"): Compiled {
  if (text.length > ruleCharactersMax) {
    return { problem: `compilation failed: the expression is longer than ${ruleCharactersMax} characters` };
  }
  try {
    const written = env.written.parse(text);
    const reserved = reservedName(written.ast);
    if (reserved !== undefined)
      return { problem: `compilation failed: undeclared reference to '${reserved}'` };
    // Type checking mutates the AST, so rewrite from a fresh parse.
    const metered: ParseResult = env.metered.parse(meteredText(env.written.parse(text).ast));
    const meteredCheck = metered.check();
    // The library rejects `has(list[0].field)`, so such rules are type-checked only in their rewritten form.
    const checked = asksElements(written.ast) ? meteredCheck : written.check();
    if (!checked.valid) return { problem: `compilation failed: ${textOf(checked.error)}` };
    if (checked.type !== type && checked.type !== "dyn") {
      return { problem: `cel expression must evaluate to a ${type === "bool" ? "bool" : "string"}` };
    }
    if (!meteredCheck.valid) return { problem: `compilation failed: ${textOf(meteredCheck.error)}` };
    return { run: (variables) => metered(variables) as unknown, ast: written.ast };
  } catch (error) {
    return { problem: `compilation failed: ${textOf(error)}` };
  }
}

/** Returns an error's message. For library errors that is `summary`, because `message` also quotes the source. */
export function textOf(error: unknown): string {
  if (error instanceof RangeError) return "the expression is nested too deeply";
  if (typeof error === "object" && error !== null && "summary" in error) return String(error.summary);
  return error instanceof Error ? error.message : String(error);
}
