import type { Environment } from "@marcbachmann/cel-js";
import type { SchemaNode } from "../schema-node.ts";
import type { ValidationRule } from "../structural-schema.ts";
import { celEnvironment } from "./cel-environment.ts";
import { type CelType, declareCelType, dynamicType } from "./cel-type.ts";
import { type Expression, compileExpression } from "./compile-expression.ts";
import { mentions } from "./syntax.ts";

export interface CompiledRule {
  readonly rule: ValidationRule;
  /** The rule's position in `x-kubernetes-validations`. */
  readonly index: number;
  /** Whether this is a transition rule, which by default runs only if there is an old value. */
  readonly usesOldSelf: boolean;
  readonly predicate: Expression;
  readonly message: Expression | undefined;
}

export interface RuleProblem {
  readonly field: "rule" | "messageExpression";
  /** The expression that failed to compile. */
  readonly text: string;
  readonly message: string;
}

/** The compiled rules of a schema node and its descendants. Subtrees without rules are omitted. */
export interface RuleNode {
  readonly node: SchemaNode;
  /** The type of `self` in the node's own rules. */
  readonly type: CelType;
  readonly rules: readonly CompiledRule[];
  readonly properties: ReadonlyMap<string, RuleNode>;
  readonly additional: RuleNode | undefined;
  readonly items: RuleNode | undefined;
}

export interface RuleCompilation {
  readonly isResource: boolean;
  /** Compiles the rules only to check them; see `ExpressionOptions`. */
  readonly strict?: boolean;
  /** Called for each rule that fails to compile. `path` is the node's path within the schema. */
  readonly onProblem: (path: string, index: number, problem: RuleProblem) => void;
}

/** Compiles all rules of a schema; `undefined` if there are none. */
export function compileRules(
  node: SchemaNode,
  compilation: RuleCompilation,
  path: string = "",
): RuleNode | undefined {
  const below = (child: SchemaNode, at: string): RuleNode | undefined =>
    compileRules(child, { ...compilation, isResource: false }, `${path}${at}`);
  const properties = new Map<string, RuleNode>();
  for (const [name, child] of node.properties) {
    const compiled = below(child, `.properties[${name}]`);
    if (compiled !== undefined) properties.set(name, compiled);
  }
  const additional =
    typeof node.additional === "object" ? below(node.additional, ".additionalProperties") : undefined;
  const items = node.items === undefined ? undefined : below(node.items, ".items");
  const { type, rules } = compileOwnRules(node, compilation, path);
  if (rules.length === 0 && properties.size === 0 && additional === undefined && items === undefined) {
    return undefined;
  }
  return { node, type, rules, properties, additional, items };
}

function compileOwnRules(
  node: SchemaNode,
  { isResource, strict = false, onProblem }: RuleCompilation,
  path: string,
): Pick<RuleNode, "type" | "rules"> {
  const declared = node.schema["x-kubernetes-validations"] ?? [];
  if (declared.length === 0) return { type: dynamicType, rules: [] };
  const withSelf = celEnvironment();
  const type = declareCelType(withSelf, node, isResource);
  withSelf.registerVariable("self", type.name);
  // Cloning copies all declared types, so the rules of a node share their environments.
  const environments = new Map<string, Environment>();

  const rules = declared.flatMap((rule, index) => {
    const oldType = rule.optionalOldSelf === true ? `optional<${type.name}>` : type.name;
    const env = environments.getOrInsertComputed(oldType, () =>
      withSelf.clone().registerVariable("oldSelf", oldType),
    );
    const compile = (field: RuleProblem["field"], text: string): Expression | undefined => {
      const result = compileExpression(text, env, { type: field === "rule" ? "bool" : "string", strict });
      if (!("problem" in result)) return result;
      onProblem(path, index, { field, text, message: result.problem });
      return undefined;
    };
    const predicate = compile("rule", rule.rule);
    const { messageExpression } = rule;
    const message =
      messageExpression === undefined ? undefined : compile("messageExpression", messageExpression);
    if (predicate === undefined) return [];
    const usesOldSelf = rule.rule.includes("oldSelf") && mentions(predicate.parse(), "oldSelf");
    return [{ rule, index, usesOldSelf, predicate, message }];
  });
  return { type, rules };
}
