import {
  compilePolicyExpression,
  type Json,
  type PolicyAuthorizer,
  type PolicyExpression,
  PolicyScope,
} from "@meridian/kube";
import { serviceAccountUser } from "../../access/identity.ts";
import { type ApiObject, asJson } from "../../resource/definition.ts";
import type { NamedExpression, Policy } from "./configuration.ts";
import type { Review, Reviewer } from "./review.ts";

/** Evaluates the CEL expressions of one policy or webhook for one object, within one cost budget. */
export class Evaluation {
  readonly #scope: PolicyScope;

  private constructor(scope: PolicyScope) {
    this.#scope = scope;
  }

  static async start(
    reviewer: Reviewer,
    review: Review,
    { params, policy }: { readonly policy?: Policy; readonly params?: ApiObject | null } = {},
  ): Promise<Evaluation> {
    const { object, oldObject, request } = review;
    const { namespace } = reviewer;
    const variables = policy?.spec.variables ?? [];
    return new Evaluation(
      new PolicyScope({
        values: {
          object,
          oldObject,
          request,
          params: params && asJson(params),
          namespaceObject: namespace && asJson(namespace),
        },
        variables: new Map(variables.map(({ expression, name }) => [name, compiled(expression)])),
        authorizer: await authorizerOf(reviewer),
      }),
    );
  }

  /** @throws Error that quotes the expression. */
  evaluate(expression: string): Json {
    const result = this.#scope.evaluate(compiled(expression));
    if ("error" in result) throw new Error(`expression '${expression}' resulted in error: ${result.error}`);
    return result.value;
  }

  /** Whether all conditions hold. A false condition takes precedence over another's error. @throws Error. */
  matches(conditions: readonly NamedExpression[]): boolean {
    const errors: unknown[] = [];
    for (const { expression } of conditions) {
      try {
        if (this.evaluate(expression) === false) return false;
      } catch (error) {
        errors.push(error);
      }
    }
    if (errors.length > 0) throw errors[0];
    return true;
  }
}

const cache = new Map<string, PolicyExpression>();
const cachedExpressionsMax = 4_096;
/** Validation has already limited each expression to the variables that its field offers. */
const variables = ["object", "oldObject", "request", "params", "namespaceObject", "variables", "authorizer"];

function compiled(text: string): PolicyExpression {
  const expression = cache.get(text) ?? compilePolicyExpression(text, { variables });
  if ("problem" in expression) throw new Error(`compilation error: ${expression.problem}`);
  if (cache.size >= cachedExpressionsMax) cache.clear();
  cache.set(text, expression);
  return expression;
}

async function authorizerOf({ context, request }: Reviewer): Promise<PolicyAuthorizer> {
  // An expression can check any service account, so it needs the authorizer for users without special groups.
  const authorizer = await context.access.authorizerFor({ username: "", groups: [] });
  const { name, namespace, subresource } = request;
  const { group, plural: resource } = request.resource.definition;
  return {
    requestResource: { group, resource, subresource, namespace, name },
    check({ path, serviceAccount, verb, group = "", resource = "", ...target }) {
      const user = serviceAccount === undefined ? request.user : serviceAccountUser(serviceAccount);
      return authorizer.authorize(
        user,
        path === undefined
          ? { kind: "resource", verb, group, version: "*", resource, ...target }
          : { kind: "path", verb, path },
      );
    },
  };
}
