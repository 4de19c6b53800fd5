import {
  applyJsonPatch,
  forbidden,
  isJsonArray,
  isJsonObject,
  type Json,
  type JsonObject,
  labelSelectorFromSpec,
  matchesLabels,
  parseApiVersion,
  StatusError,
} from "@meridian/kube";
import { messageOf } from "@meridian/runtime";
import { mergeFields } from "../../apply/field-ownership.ts";
import { withObjectMeta } from "../../apply/typed-value.ts";
import { type ApiObject, groupResourceOf, type ServedResource } from "../../resource/definition.ts";
import type { Mutation, Policy, PolicyBinding, Validation } from "./configuration.ts";
import { Evaluation } from "./evaluation.ts";
import type { Review, Reviewer } from "./review.ts";

/** A policy with one of its bindings. */
export interface BoundPolicy {
  readonly policy: Policy;
  readonly binding: PolicyBinding;
}

interface Failure {
  readonly message: string;
  readonly reason?: Validation["reason"];
}

/** Evaluates a ValidatingAdmissionPolicy. Returns the error for the client if the binding denies the write. */
export async function validateWithPolicy(
  reviewer: Reviewer,
  bound: BoundPolicy,
  object: ApiObject,
): Promise<StatusError | undefined> {
  const { binding, policy } = bound;
  const resource = matchPolicy(reviewer, bound, object);
  if (resource === undefined) return undefined;
  const subject = `ValidatingAdmissionPolicy '${policy.metadata.name}' with binding '${binding.metadata.name}'`;
  const deny = ({ message, reason }: Failure): StatusError =>
    denial(reviewer, object, { message: `${subject} denied request: ${message}`, reason });

  const failures: Failure[] = [];
  const annotations: Record<string, Json> = {};
  try {
    const review = await reviewer.review(resource, object);
    for (const params of await paramsOf(reviewer, bound)) {
      const evaluation = await Evaluation.start(reviewer, review, { policy, params });
      failures.push(...failuresOf(policy, evaluation, annotations));
    }
  } catch (error) {
    return policy.spec.failurePolicy === "Ignore" ? undefined : deny({ message: messageOf(error) });
  }

  const actions = binding.spec.validationActions ?? [];
  const messages = failures.map(({ message }) => message);
  if (actions.includes("Warn"))
    for (const message of messages) reviewer.request.warn(`Validation failed for ${subject}: ${message}`);
  const audited = actions.includes("Audit") ? messages : [];
  if (audited.length > 0 || Object.keys(annotations).length > 0) {
    // Expressions can quote the data of the object and of the parameters.
    const readsSecret = object.kind === "Secret" || policy.spec.paramKind?.kind === "Secret";
    reviewer.context.runtime.log.info("admission policy audit", {
      policy: policy.metadata.name,
      binding: binding.metadata.name,
      user: reviewer.request.user.username,
      kind: object.kind,
      namespace: reviewer.request.namespace,
      name: reviewer.nameOf(object),
      ...(!readsSecret && { failures: audited.join("; "), ...annotations }),
    });
  }
  return actions.includes("Deny") && failures[0] !== undefined ? deny(failures[0]) : undefined;
}

/** Evaluates the match conditions and validations, and adds the audit annotations to `annotations`. */
function failuresOf(
  { metadata, spec }: Policy,
  evaluation: Evaluation,
  annotations: Record<string, Json>,
): Failure[] {
  const guarded = (evaluate: () => Failure[]): Failure[] => {
    try {
      return evaluate();
    } catch (error) {
      return spec.failurePolicy === "Ignore" ? [] : [{ message: messageOf(error) }];
    }
  };
  return guarded(() => {
    if (!evaluation.matches(spec.matchConditions ?? [])) return [];
    const failures = (spec.validations ?? []).flatMap((validation) =>
      guarded(() =>
        evaluation.evaluate(validation.expression) === true
          ? []
          : [{ message: failureMessage(validation, evaluation), reason: validation.reason }],
      ),
    );
    const errors = (spec.auditAnnotations ?? []).flatMap(({ key, valueExpression }) =>
      guarded(() => {
        const value = evaluation.evaluate(valueExpression);
        if (value) annotations[`${metadata.name}/${key}`] = value;
        return [];
      }),
    );
    return [...failures, ...errors];
  });
}

const messageCharactersMax = 5 * 1024;

/** Uses `messageExpression` if it gives one line of text, then `message`, then the expression itself. */
function failureMessage(
  { expression, message, messageExpression }: Validation,
  evaluation: Evaluation,
): string {
  const fallback = message?.trim() || `failed expression: ${expression.trim()}`;
  try {
    const value = messageExpression === undefined ? "" : evaluation.evaluate(messageExpression);
    const text = typeof value === "string" ? value.trim() : "";
    return text === "" || text.includes("\n") || text.length > messageCharactersMax ? fallback : text;
  } catch {
    return fallback;
  }
}

/** Applies a MutatingAdmissionPolicy. Returns `undefined` if it does not match. @throws StatusError 403. */
export async function mutateWithPolicy(
  reviewer: Reviewer,
  bound: BoundPolicy,
  object: ApiObject,
): Promise<ApiObject | undefined> {
  const { binding, policy } = bound;
  const resource = matchPolicy(reviewer, bound, object);
  if (resource === undefined || reviewer.request.operation === "DELETE") return undefined;
  const fail = (error: unknown): [] => {
    if (policy.spec.failurePolicy === "Ignore") return [];
    const subject = `policy '${policy.metadata.name}' with binding '${binding.metadata.name}'`;
    const message = `${subject} denied request: ${messageOf(error)}`;
    // kube-apiserver combines the reason Invalid with the code 403 here.
    throw new StatusError({ ...denial(reviewer, object, { message }).status, message, code: 403 });
  };

  let mutated: ApiObject | undefined;
  for (const params of await paramsOf(reviewer, bound).catch(fail)) {
    for (const [index, mutation] of (policy.spec.mutations ?? []).entries()) {
      const current = mutated ?? object;
      const review = await reviewer.review(resource, current);
      const evaluation = await Evaluation.start(reviewer, review, { policy, params });
      let matched = index > 0;
      try {
        matched ||= evaluation.matches(policy.spec.matchConditions ?? []);
        if (matched)
          mutated = await reviewer.adopt(applyMutation(mutation, review, evaluation), review, current);
      } catch (error) {
        fail(error);
      }
      if (!matched) break;
    }
  }
  return mutated;
}

function applyMutation(mutation: Mutation, review: Review, evaluation: Evaluation): Json {
  const object = review.object as JsonObject;
  if (mutation.patchType === "ApplyConfiguration") {
    const configuration = evaluation.evaluate(mutation.applyConfiguration.expression);
    if (!isJsonObject(configuration)) throw new Error("an applyConfiguration must evaluate to an Object");
    return mergeFields(object, configuration, withObjectMeta(review.resource.version.schema.schema));
  }
  const operations = evaluation.evaluate(mutation.jsonPatch.expression);
  if (!isJsonArray(operations)) throw new Error("a jsonPatch must evaluate to a list of JSONPatch");
  try {
    return applyJsonPatch(object, operations);
  } catch (error) {
    // A failed `test` operation makes the patch conditional; it is not an error.
    if (messageOf(error).includes(": test operation does not apply")) return object;
    throw error;
  }
}

function matchPolicy(
  reviewer: Reviewer,
  { binding, policy }: BoundPolicy,
  object: ApiObject,
): ServedResource | undefined {
  const resource = reviewer.match(policy.spec.matchConstraints, object);
  return resource && reviewer.match(binding.spec.matchResources ?? {}, object) && resource;
}

/** Returns one value of `params` per evaluation of the policy. @throws Error if the binding is misconfigured. */
async function paramsOf(
  { context, request }: Reviewer,
  { binding, policy }: BoundPolicy,
): Promise<readonly (ApiObject | null)[]> {
  const { paramKind } = policy.spec;
  const { paramRef } = binding.spec;
  if (paramKind === undefined) return [null];
  const resource = context.registry.ofKind({
    ...parseApiVersion(paramKind.apiVersion),
    kind: paramKind.kind,
  });
  if (resource === undefined)
    throw new Error(
      `failed to configure policy: failed to find resource referenced by paramKind: '${paramKind.apiVersion}, Kind=${paramKind.kind}'`,
    );
  if (paramRef === undefined) return [null];

  const misconfigured = (problem: string): Error => new Error(`failed to configure binding: ${problem}`);
  const { namespaced } = resource.definition;
  const namespace = namespaced ? (paramRef.namespace ?? request.namespace) : undefined;
  if (namespace === "")
    throw misconfigured(
      "cannot use namespaced paramRef in policy binding that matches cluster-scoped resources",
    );
  if (!namespaced && paramRef.namespace !== undefined)
    throw misconfigured("paramRef.namespace must not be provided for a cluster-scoped `paramKind`");

  const { name } = paramRef;
  const selector = labelSelectorFromSpec(paramRef.selector ?? {});
  const candidates =
    name === undefined
      ? await context.objects.all(resource, namespace)
      : [await context.objects.read(resource, { namespace, name })]
          .flatMap((stored) => stored?.object ?? [])
          .values();
  const params = candidates.filter(({ metadata }) => matchesLabels(selector, metadata.labels)).toArray();
  if (params.length === 0 && paramRef.parameterNotFoundAction === "Deny")
    throw misconfigured("no params found for policy binding with `Deny` parameterNotFoundAction");
  return params;
}

const reasonCodes = { Unauthorized: 401, Forbidden: 403, RequestEntityTooLarge: 413, Invalid: 422 } as const;

/** The message says "is forbidden" whatever the reason, as in kube-apiserver. */
function denial(
  reviewer: Reviewer,
  object: ApiObject,
  { message, reason = "Invalid" }: Failure,
): StatusError {
  const resource = groupResourceOf(reviewer.request.resource.definition);
  const { status } = forbidden(resource, reviewer.nameOf(object), { message, causes: [{ message }] });
  return new StatusError({ ...status, reason, code: reasonCodes[reason] });
}
