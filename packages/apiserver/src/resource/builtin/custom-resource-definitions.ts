import {
  type CustomResourceDefinition,
  defaultCustomResourceDefinition,
  validateCustomResourceDefinition,
} from "@meridian/kube";
import { type ApiObject, asObject, type ResourceRules } from "../definition.ts";
import { defaulter, ifSet } from "../rules/defaults.ts";
import { validator } from "../rules/field.ts";
import {
  checkClientConfig,
  checkReviewVersions,
  clientConfigDefaults,
} from "../rules/webhook-client-config.ts";

/** Blocks the deletion of a CRD until its custom resources are gone. */
export const cleanupFinalizer = "customresourcecleanup.apiextensions.k8s.io";

/** CRDs (apiextensions.k8s.io/v1). */
export const customResourceDefinitionRules: Partial<ResourceRules> = {
  defaults: defaulter({
    spec: ifSet({ conversion: ifSet({ webhook: ifSet({ clientConfig: clientConfigDefaults }) }) }),
  }),
  complete: completeDefinition,
  validate: (definition, old) => [
    ...validateCustomResourceDefinition(
      asDefinition(definition),
      old === undefined ? undefined : asDefinition(old),
    ),
    ...validateConversionWebhook(definition, old),
  ],
};

const validateConversionWebhook = validator((definition) => {
  const webhook = definition.at("spec.conversion.webhook");
  if (!webhook.isSet || definition.at("spec.conversion.strategy").text !== "Webhook") return;
  checkClientConfig(webhook.at("clientConfig"));
  checkReviewVersions(webhook.at("conversionReviewVersions"));
});

/** Casts an object to a CRD. It must have been validated, or be validated before its fields are relied on. */
export function asDefinition(object: ApiObject): CustomResourceDefinition {
  return object as unknown as CustomResourceDefinition;
}

function completeDefinition(object: ApiObject, old: ApiObject | undefined): ApiObject {
  if (!isWellFormed(object)) return object;
  const defaulted = asObject(defaultCustomResourceDefinition(asDefinition(object)));
  const storage = asDefinition(defaulted).spec.versions.find((of) => of.storage)?.name;
  const status = (defaulted["status"] ?? {}) as NonNullable<CustomResourceDefinition["status"]>;
  const stored = status.storedVersions ?? [];
  const storedVersions = storage === undefined || stored.includes(storage) ? stored : [...stored, storage];
  return {
    ...defaulted,
    ...(old === undefined && {
      metadata: {
        ...defaulted.metadata,
        finalizers: [...new Set([...(defaulted.metadata.finalizers ?? []), cleanupFinalizer])],
      },
    }),
    status: { ...status, storedVersions },
  };
}

/** Whether a CRD is complete enough for defaulting. If not, schema validation reports the missing fields. */
function isWellFormed(object: ApiObject): boolean {
  const { spec } = object as { readonly spec?: { readonly names?: unknown; readonly versions?: unknown } };
  return (
    typeof spec === "object" &&
    spec !== null &&
    typeof spec.names === "object" &&
    spec.names !== null &&
    Array.isArray(spec.versions) &&
    spec.versions.every((of) => typeof of === "object" && of !== null)
  );
}
