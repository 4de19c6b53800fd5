import { validateFinalizerName } from "@meridian/kube";
import type { ApiObject, ResourceRules } from "../definition.ts";
import { defaulter, withDefaults } from "./defaults.ts";
import { validator } from "./field.ts";

/** Namespaces that the server creates at startup and that cannot be deleted. */
export const permanentNamespaces: readonly string[] = ["default", "kube-system", "kube-public"];

/** The namespace controller's own finalizer, in `spec.finalizers`. */
export const namespaceFinalizer = "kubernetes";

const nameLabel = "kubernetes.io/metadata.name";

export const namespaceRules: Partial<ResourceRules> = {
  defaults: defaulter({
    metadata: {
      labels: (labels, { name }) => (name ? withDefaults(labels ?? {}, { [nameLabel]: () => name }) : labels),
    },
    status: { phase: "Active" },
  }),
  complete: (namespace, old) =>
    old
      ? namespace
      : withFinalizers(namespace, [...new Set([...finalizersOf(namespace), namespaceFinalizer])]),
  keepOnUpdate: (namespace, old) => withFinalizers(namespace, finalizersOf(old)),
  subresources: {
    finalize: {
      merge: (wanted, old) => withFinalizers({ ...old, metadata: wanted.metadata }, finalizersOf(wanted)),
    },
  },
  validate: validator((namespace) => {
    const finalizers = namespace.at("spec.finalizers");
    for (const finalizer of finalizers.items)
      finalizer.reportedAt(finalizers.path).matches(validateFinalizerName);
    const phase = namespace.at("status.phase").reportedAt("status.Phase");
    if (namespace.at("metadata.deletionTimestamp").isSet) {
      if (phase.text !== "Terminating") phase.invalid("must be 'Terminating' if `deletionTimestamp` is set");
    } else if (phase.text !== "Active") phase.invalid("must be 'Active' if `deletionTimestamp` is empty");
  }),
  beginDeletion: (namespace) => ({
    ...namespace,
    status: { ...(namespace["status"] as object), phase: "Terminating" },
  }),
  blocksDeletion: (namespace) => finalizersOf(namespace).length > 0,
  refuseDeletion: (name) =>
    permanentNamespaces.includes(name) ? "this namespace may not be deleted" : undefined,
};

export function finalizersOf(namespace: ApiObject): readonly string[] {
  return (namespace["spec"] as { readonly finalizers?: readonly string[] } | undefined)?.finalizers ?? [];
}

export function withFinalizers(namespace: ApiObject, finalizers: readonly string[]): ApiObject {
  return { ...namespace, spec: finalizers.length === 0 ? {} : { finalizers } };
}
