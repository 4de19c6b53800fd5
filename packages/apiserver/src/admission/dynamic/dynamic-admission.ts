import type { AdmissionHooks, AdmissionPlugin } from "../../context/admission-plugin.ts";
import type { ApiContext } from "../../context/api-context.ts";
import { rootKey } from "../../objects/object-store.ts";
import type { ApiObject } from "../../resource/definition.ts";
import type { StoredRecord } from "../../storage/storage.ts";
import { readCore } from "../stored-objects.ts";
import { WebhookClient } from "../webhook-client.ts";
import {
  configurationGroup,
  type Policy,
  type PolicyBinding,
  type Webhook,
  type WebhookConfiguration,
} from "./configuration.ts";
import { type BoundPolicy, mutateWithPolicy, validateWithPolicy } from "./policies.ts";
import { Reviewer } from "./review.ts";
import { WebhookDispatcher } from "./webhooks.ts";

/**
 * Enforces admission policies and webhooks. Their configuration is read from storage for each write, so it applies as
 * soon as it is acknowledged. Writes to the configuration itself are exempt, so that a broken webhook can be removed,
 * and so are the server's own writes, so that it can always start.
 */
export function dynamicAdmission(context: ApiContext): AdmissionPlugin {
  const client = new WebhookClient(context);
  return async (request) => {
    if (request.internal || request.resource.definition.group === configurationGroup) return undefined;
    const { records } = await context.objects.storage.list({ prefix: `${rootKey}${configurationGroup}/` });
    if (records.length === 0) return undefined;
    const namespace =
      request.namespace === ""
        ? undefined
        : await readCore(context, "namespaces", { name: request.namespace });
    const reviewer = new Reviewer(context, request, namespace);
    const dispatcher = new WebhookDispatcher(reviewer, client);
    const { mutating, validating } = configurationOf(context, records);
    const mutators: Mutator[] = [
      ...mutating.policies.map((bound) => ({
        reinvocable: bound.policy.spec.reinvocationPolicy === "IfNeeded",
        mutate: (object: ApiObject) => mutateWithPolicy(reviewer, bound, object),
      })),
      ...mutating.webhooks.map((webhook) => ({
        reinvocable: webhook.reinvocationPolicy === "IfNeeded",
        mutate: (object: ApiObject) => dispatcher.mutate(webhook, object),
      })),
    ];
    return {
      ...(mutators.length > 0 && mutationHooks(mutators)),
      async validate(object) {
        // Every policy runs, so that a denied write still gets all warnings.
        const denials = [];
        for (const bound of validating.policies)
          denials.push(await validateWithPolicy(reviewer, bound, object));
        const denial = denials.find((found) => found !== undefined);
        if (denial !== undefined) throw denial;
        await dispatcher.validate(validating.webhooks, object);
      },
    };
  };
}

interface Mutator {
  readonly reinvocable: boolean;
  /** Returns `undefined` if the webhook or policy does not match. */
  readonly mutate: (object: ApiObject) => Promise<ApiObject | undefined>;
}

/** Runs each mutator in order. In the second round, a reinvocable one runs again if the object has changed since. */
function mutationHooks(mutators: readonly Mutator[]): AdmissionHooks {
  const results = new Map<Mutator, ApiObject>();
  let rounds = 0;
  let changed = false;
  return {
    needsReinvocation: () => changed,
    async mutate(object) {
      let current = object;
      for (const mutator of mutators) {
        if (rounds > 0 && (!mutator.reinvocable || (results.get(mutator) ?? current) === current)) continue;
        const result = await mutator.mutate(current);
        if (result !== undefined) results.set(mutator, (current = result));
      }
      rounds++;
      changed = current !== object;
      return current;
    },
  };
}

interface Phase {
  readonly policies: readonly BoundPolicy[];
  readonly webhooks: readonly Webhook[];
}

/** Decodes the configuration. Storage lists it by name, which is the order of the calls. */
function configurationOf(
  { objects, registry }: ApiContext,
  records: readonly StoredRecord[],
): { readonly mutating: Phase; readonly validating: Phase } {
  const all = records.flatMap((record) => {
    const plural = record.key.split("/")[3] ?? "";
    const resource = registry.served({ group: configurationGroup, version: "v1", plural });
    return resource === undefined || resource.definition.custom ? [] : [objects.decode(resource, record)];
  });
  const ofKind = <T>(kind: string): T[] => all.filter((object) => object.kind === kind) as T[];
  const phase = (prefix: string): Phase => {
    const bindings = ofKind<PolicyBinding>(`${prefix}AdmissionPolicyBinding`);
    return {
      policies: ofKind<Policy>(`${prefix}AdmissionPolicy`).flatMap((policy) =>
        bindings
          .filter(({ spec }) => spec.policyName === policy.metadata.name)
          .map((binding) => ({ policy, binding })),
      ),
      webhooks: ofKind<WebhookConfiguration>(`${prefix}WebhookConfiguration`).flatMap(
        ({ webhooks = [] }) => webhooks,
      ),
    };
  };
  return { mutating: phase("Mutating"), validating: phase("Validating") };
}
