import type { ResourceDefinition } from "../definition.ts";
import { builtIn } from "./built-in.ts";
import { pathColumn, sizeAt } from "./cells.ts";
import { choice, conditions, kind, list, object, text } from "./schema-nodes.ts";

/** Namespaces that the server creates at startup and that cannot be deleted. */
export const permanentNamespaces: readonly string[] = ["default", "kube-system", "kube-public"];

/** Namespaces (v1). Deleting a namespace deletes its contents. */
export const namespaces: ResourceDefinition = builtIn({
  kind: "Namespace",
  shortNames: ["ns"],
  namespaced: false,
  status: true,
  schema: kind(
    "Namespace provides a scope for object names. Deleting a namespace deletes all objects in it.",
    {
      spec: object("Desired state of the namespace.", {
        finalizers: list(
          "Finalizers that must be removed before the namespace is deleted.",
          text("Name of a finalizer."),
        ),
      }),
      status: object("Observed state of the namespace.", {
        phase: choice("Lifecycle phase of the namespace.", ["Active", "Terminating"]),
        conditions: conditions(),
      }),
    },
  ),
  columns: [pathColumn("Status", ".status.phase", "Lifecycle phase of the namespace.")],
  selectable: ["status.phase"],
  rules: {
    nameRule: "label",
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
    beginDeletion: (namespace) => ({
      ...namespace,
      status: { ...asFields(namespace["status"]), phase: "Terminating" },
    }),
    blocksDeletion: (namespace) => sizeAt(namespace, "spec", "finalizers") > 0,
    refuseDeletion: (name) =>
      permanentNamespaces.includes(name) ? "this namespace may not be deleted" : undefined,
  },
});

function asFields(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null ? (value as Readonly<Record<string, unknown>>) : {};
}
