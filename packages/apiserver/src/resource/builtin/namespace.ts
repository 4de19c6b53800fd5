import type { ResourceRules } from "../definition.ts";
import { sizeAt } from "./cells.ts";

/** Namespaces that the server creates at startup and that cannot be deleted. */
export const permanentNamespaces: readonly string[] = ["default", "kube-system", "kube-public"];

/** Namespaces (v1). Deleting a namespace deletes its contents. */
export const namespaceRules: Partial<ResourceRules> = {
  complete: (namespace, old) => ({
    ...namespace,
    metadata: {
      ...namespace.metadata,
      labels: {
        ...namespace.metadata.labels,
        "kubernetes.io/metadata.name": namespace.metadata.name ?? "",
      },
    },
    ...(old === undefined
      ? {
          spec: { ...asFields(namespace["spec"]), finalizers: ["kubernetes"] },
          status: { phase: "Active" },
        }
      : { spec: namespace["spec"] ?? {}, status: namespace["status"] ?? { phase: "Active" } }),
  }),
  keepOnUpdate: (namespace, old) => ({
    ...namespace,
    spec: { ...asFields(namespace["spec"]), finalizers: asFields(old["spec"])["finalizers"] ?? [] },
  }),
  subresources: {
    finalize: {
      merge: (namespace, old) => ({
        ...old,
        spec: { ...asFields(old["spec"]), finalizers: asFields(namespace["spec"])["finalizers"] ?? [] },
      }),
    },
  },
  beginDeletion: (namespace) => ({
    ...namespace,
    status: { ...asFields(namespace["status"]), phase: "Terminating" },
  }),
  blocksDeletion: (namespace) => sizeAt(namespace, "spec", "finalizers") > 0,
  refuseDeletion: (name) =>
    permanentNamespaces.includes(name) ? "this namespace may not be deleted" : undefined,
};

function asFields(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null ? (value as Readonly<Record<string, unknown>>) : {};
}
