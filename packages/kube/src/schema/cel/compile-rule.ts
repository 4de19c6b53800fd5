import type { ASTNode, ParseResult } from "@marcbachmann/cel-js";
import type { ValidationRule } from "../structural-schema.ts";
import type { RuleEnvironment } from "./cel-environment.ts";
import { hasComputedOperand, meteredExpression, mentions, reservedName } from "./metered-expression.ts";

const ruleCharactersMax: number = 10_000;

export interface CompiledRule {
  readonly rule: ValidationRule;
  /** Whether this is a transition rule, which by default runs only if there is an old value. */
  readonly usesOldSelf: boolean;
  readonly predicate: Expression;
  readonly message: Expression | undefined;
}

export type Expression = (variables: { readonly self: unknown; readonly oldSelf?: unknown }) => unknown;

export interface RuleProblem {
  readonly field: "rule" | "messageExpression";
  readonly message: string;
}

/** Compiles a rule and its message expression in the environment of its schema node. */
export function compileRule(
  rule: ValidationRule,
  env: RuleEnvironment,
): { readonly compiled: CompiledRule } | { readonly problems: readonly RuleProblem[] } {
  const predicate = compileExpression(rule.rule, env, "bool");
  const message =
    rule.messageExpression === undefined
      ? undefined
      : compileExpression(rule.messageExpression, env, "string");
  const problems: RuleProblem[] = [];
  if ("problem" in predicate) problems.push({ field: "rule", message: predicate.problem });
  if (message !== undefined && "problem" in message) {
    problems.push({ field: "messageExpression", message: message.problem });
  }
  if ("problem" in predicate || (message !== undefined && "problem" in message)) return { problems };
  return {
    compiled: {
      rule,
      usesOldSelf: mentions(predicate.ast, "oldSelf"),
      predicate: predicate.run,
      message: message?.run,
    },
  };
}

type Compiled = { readonly run: Expression; readonly ast: ASTNode } | { readonly problem: string };

function compileExpression(text: string, env: RuleEnvironment, type: "bool" | "string"): Compiled {
  if (text.length > ruleCharactersMax) {
    return { problem: `compilation failed: the expression is longer than ${ruleCharactersMax} characters` };
  }
  try {
    const original = env.original.parse(text);
    const reserved = reservedName(original.ast);
    if (reserved !== undefined)
      return { problem: `compilation failed: undeclared reference to '${reserved}'` };
    // Type checking mutates the AST, so rewrite from a fresh parse.
    const metered: ParseResult = env.metered.parse(meteredExpression(env.original.parse(text).ast));
    const meteredCheck = metered.check();
    // The library rejects `has(list[0].field)`, so such rules are type-checked only in their rewritten form.
    const checked = hasComputedOperand(original.ast) ? meteredCheck : original.check();
    if (!checked.valid) return { problem: `compilation failed: ${errorMessage(checked.error)}` };
    if (checked.type !== type && checked.type !== "dyn") {
      return { problem: `cel expression must evaluate to a ${type === "bool" ? "bool" : "string"}` };
    }
    if (!meteredCheck.valid) return { problem: `compilation failed: ${errorMessage(meteredCheck.error)}` };
    return { run: (variables) => metered(variables) as unknown, ast: original.ast };
  } catch (error) {
    return { problem: `compilation failed: ${errorMessage(error)}` };
  }
}

/** Returns an error's message. For library errors that is `summary`, because `message` also quotes the source. */
export function errorMessage(error: unknown): string {
  if (error instanceof RangeError) return "the expression is nested too deeply";
  if (typeof error === "object" && error !== null && "summary" in error) return String(error.summary);
  return error instanceof Error ? error.message : String(error);
}
