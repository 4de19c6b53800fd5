import { Optional } from "@marcbachmann/cel-js";
import { type Json, setField } from "../../json.ts";
import { celEnvironment } from "./cel-environment.ts";
import { dynamicType } from "./cel-type.ts";
import { celValue } from "./cel-value.ts";
import { type Expression, compileExpression, errorMessage } from "./compile-expression.ts";
import { CostMeter, charge, textCost } from "./cost-meter.ts";
import { type PolicyAuthorizer, celAuthorizer } from "./libraries/authorizer.ts";

/** A compiled CEL expression of an admission policy or a webhook's match condition. */
export interface PolicyExpression {
  /** Use `PolicyScope.evaluate` instead. */
  readonly run: Expression["run"];
}

/**
 * Compiles a CEL expression over untyped variables, with kube-apiserver's function libraries. `variables` names those
 * that it may use, including `variables` and `authorizer`. `type` is the type that the result must have.
 */
export function compilePolicyExpression(
  text: string,
  options: { readonly variables: readonly string[]; readonly type?: "bool" | "string" },
): PolicyExpression | { readonly problem: string } {
  const env = celEnvironment();
  for (const name of options.variables) env.registerVariable(name, "dyn");
  return compileExpression(text, env, options);
}

/** What the expressions of a `PolicyScope` can read. */
export interface PolicyInputs {
  /** Values by variable name, such as `object` and `params`. `undefined` becomes null. */
  readonly values: Readonly<Record<string, Json | undefined>>;
  /** The fields of `variables`. Each is evaluated when it is first read. */
  readonly variables?: ReadonlyMap<string, PolicyExpression>;
  readonly authorizer?: PolicyAuthorizer;
  /** The total cost of all evaluations. The default is 10,000,000; each is also limited to 1,000,000. */
  readonly costBudget?: number;
}

/** Evaluates policy expressions over the same inputs, within one cost budget. */
export class PolicyScope {
  readonly #meter: CostMeter;
  readonly #bindings: Record<string, unknown> = {};

  constructor({ values, variables = new Map(), authorizer, costBudget = 10_000_000 }: PolicyInputs) {
    this.#meter = new CostMeter(costBudget);
    for (const [name, value] of Object.entries(values)) {
      defineLazy(this.#bindings, name, () => celValue(value ?? null, dynamicType));
    }
    const composed = {};
    for (const [name, expression] of variables) {
      defineLazy(composed, name, () => {
        try {
          return expression.run(this.#bindings, this.#meter);
        } catch (error) {
          throw new Error(`composited variable "${name}" fails to evaluate: ${errorMessage(error)}`);
        }
      });
    }
    this.#bindings["variables"] = composed;
    if (authorizer !== undefined) this.#bindings["authorizer"] = celAuthorizer(authorizer);
  }

  /** True once the cost budget has run out. Every later evaluation fails. */
  get exhausted(): boolean {
    return this.#meter.exhausted;
  }

  evaluate(expression: PolicyExpression): { readonly value: Json } | { readonly error: string } {
    try {
      const value = expression.run(this.#bindings, this.#meter);
      return { value: this.#meter.run(() => jsonOf(value)) as Json };
    } catch (error) {
      return { error: errorMessage(error) };
    }
  }
}

/** Defines a property that is computed on first read. A failure is remembered too. */
function defineLazy(target: object, name: string, compute: () => unknown): void {
  let outcome: { readonly value: unknown } | { readonly error: unknown } | undefined;
  const get = (): unknown => {
    if (outcome === undefined) {
      outcome = { error: new Error(`variable "${name}" refers to itself`) };
      try {
        outcome = { value: compute() };
      } catch (error) {
        outcome = { error };
      }
    }
    if ("error" in outcome) throw outcome.error;
    return outcome.value;
  };
  Object.defineProperty(target, name, { get, enumerable: true });
}

/** Charges for each value, because a list can contain the same list many times. */
function jsonOf(value: unknown): Json {
  charge(1 + textCost(value));
  if (typeof value === "bigint") return Number(value);
  if (typeof value !== "object" || value === null) return value as Json;
  if (Array.isArray(value)) return value.map(jsonOf);
  if (value instanceof Optional) return jsonOf(value.orValue(null));
  if (!(value instanceof Map)) throw new Error("the result cannot be converted to JSON");
  const object: Record<string, Json> = {};
  for (const [key, field] of value) setField(object, String(key), jsonOf(field));
  return object;
}
