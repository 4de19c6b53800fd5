import type { StructuralSchema } from "@meridian/kube";
import type { ServedResource } from "../resource/definition.ts";

export type OpenApiNode = { readonly [field: string]: unknown };

/** Returns the schema name of a kind: reversed group, version and kind, such as `io.k8gb.v1beta1.Gslb`. */
export function schemaName({ definition, version }: ServedResource): string {
  const { custom, group, kind } = definition;
  if (custom) return `${group.split(".").reverse().join(".")}.${version.name}.${kind}`;
  return `io.k8s.api.${group === "" ? "core" : (group.split(".")[0] ?? "")}.${version.name}.${kind}`;
}

export function listSchemaName(resource: ServedResource): string {
  return schemaName(resource).replace(/[^.]+$/, resource.definition.listKind);
}

/** The prefix of `meta/v1` schema names, as in kube-apiserver. */
export const metaPrefix = "io.k8s.apimachinery.pkg.apis.meta.v1";

export function schemaRef(name: string): OpenApiNode {
  return { $ref: `#/components/schemas/${name}` };
}

/**
 * Returns the published schema of a kind: its own schema plus the standard metadata and its group, version and kind.
 */
export function kindSchema(resource: ServedResource): OpenApiNode {
  const { definition, version } = resource;
  const { properties = {}, ...root } = version.schema.schema;
  return {
    ...root,
    properties: {
      ...properties,
      apiVersion: properties["apiVersion"] ?? apiVersionSchema,
      kind: properties["kind"] ?? kindFieldSchema,
      metadata: {
        description: "Standard object metadata.",
        default: {},
        allOf: [schemaRef(`${metaPrefix}.ObjectMeta`)],
      },
    },
    "x-kubernetes-group-version-kind": [
      { group: definition.group, version: version.name, kind: definition.kind },
    ],
  };
}

export function listSchema(resource: ServedResource): OpenApiNode {
  const { definition, version } = resource;
  return {
    type: "object",
    description: `${definition.listKind} is a list of ${definition.kind}.`,
    required: ["items"],
    properties: {
      apiVersion: apiVersionSchema,
      kind: kindFieldSchema,
      metadata: { default: {}, allOf: [schemaRef(`${metaPrefix}.ListMeta`)] },
      items: { type: "array", description: "List of objects.", items: schemaRef(schemaName(resource)) },
    },
    "x-kubernetes-group-version-kind": [
      { group: definition.group, version: version.name, kind: definition.listKind },
    ],
  };
}

const apiVersionSchema: StructuralSchema = {
  type: "string",
  description: "API group and version of the object, such as `apps/v1`.",
};
const kindFieldSchema: StructuralSchema = {
  type: "string",
  description: "Kind of the object, in CamelCase.",
};

const textNode = (description: string) => ({ type: "string", description });
const timeNode = (description: string) => ({ type: "string", format: "date-time", description });

/** Schemas that all kinds refer to. */
export const sharedSchemas: Readonly<Record<string, OpenApiNode>> = {
  [`${metaPrefix}.ObjectMeta`]: {
    type: "object",
    description: "ObjectMeta is the metadata that all persisted objects have.",
    properties: {
      name: textNode("Name of the object. Must be unique among objects of its kind in the namespace."),
      generateName: textNode("Prefix from which the server generates a unique name if name is not set."),
      namespace: textNode("Namespace of the object. Empty for cluster-scoped objects."),
      uid: textNode(
        "Unique identifier set by the server. An object that is deleted and recreated gets a new UID.",
      ),
      resourceVersion: textNode(
        "Opaque version of the object, used for optimistic concurrency. An update with a stale value fails with a conflict.",
      ),
      generation: {
        type: "integer",
        format: "int64",
        description: "Sequence number of the desired state. Set by the server.",
      },
      creationTimestamp: timeNode("Time at which the object was created."),
      deletionTimestamp: timeNode(
        "Time after which the object will be deleted. Set by the server when deletion is requested.",
      ),
      deletionGracePeriodSeconds: {
        type: "integer",
        format: "int64",
        description: "Seconds allowed for graceful termination.",
      },
      labels: {
        type: "object",
        description: "Key-value pairs that label selectors match.",
        additionalProperties: { type: "string" },
      },
      annotations: {
        type: "object",
        description: "Key-value pairs that tools use to store arbitrary metadata.",
        additionalProperties: { type: "string" },
      },
      finalizers: {
        type: "array",
        description: "Finalizers that must be removed before the object is deleted.",
        items: { type: "string" },
        "x-kubernetes-list-type": "set",
        "x-kubernetes-patch-strategy": "merge",
      },
      ownerReferences: {
        type: "array",
        description: "Owners of this object. It is garbage-collected when all of them have been deleted.",
        items: schemaRef(`${metaPrefix}.OwnerReference`),
        "x-kubernetes-list-map-keys": ["uid"],
        "x-kubernetes-list-type": "map",
        "x-kubernetes-patch-merge-key": "uid",
        "x-kubernetes-patch-strategy": "merge",
      },
      managedFields: {
        type: "array",
        description: "The fields that each field manager owns. Used by server-side apply.",
        items: { type: "object" },
        "x-kubernetes-list-type": "atomic",
      },
    },
  },
  [`${metaPrefix}.OwnerReference`]: {
    type: "object",
    description: "OwnerReference identifies the owner of an object.",
    required: ["apiVersion", "kind", "name", "uid"],
    properties: {
      apiVersion: textNode("API version of the owner."),
      kind: textNode("Kind of the owner."),
      name: textNode("Name of the owner."),
      uid: textNode("UID of the owner."),
      controller: { type: "boolean", description: "Whether the owner is the managing controller." },
      blockOwnerDeletion: {
        type: "boolean",
        description: "Whether foreground deletion of the owner waits until this object is deleted.",
      },
    },
    "x-kubernetes-map-type": "atomic",
  },
  [`${metaPrefix}.ListMeta`]: {
    type: "object",
    description: "ListMeta is the metadata that all lists have.",
    properties: {
      resourceVersion: textNode("Resource version at which the list was read."),
      continue: textNode("Token for requesting the next page."),
      remainingItemCount: {
        type: "integer",
        format: "int64",
        description: "Number of objects after this page.",
      },
    },
  },
  [`${metaPrefix}.DeleteOptions`]: {
    type: "object",
    description: "DeleteOptions holds the options of a delete request.",
    properties: {
      apiVersion: apiVersionSchema,
      kind: kindFieldSchema,
      dryRun: {
        type: "array",
        description: "If set to `All`, the request is processed but not persisted.",
        items: { type: "string" },
      },
      gracePeriodSeconds: {
        type: "integer",
        format: "int64",
        description: "Seconds allowed for graceful termination.",
      },
      propagationPolicy: textNode("How dependents are garbage-collected: Background, Foreground or Orphan."),
      preconditions: {
        type: "object",
        description: "Conditions that must be met for the deletion to proceed.",
        properties: {
          uid: textNode("UID that the object must have."),
          resourceVersion: textNode("Resource version that the object must have."),
        },
      },
    },
  },
  [`${metaPrefix}.Status`]: {
    type: "object",
    description: "Status is the response to a request that does not return an object.",
    properties: {
      apiVersion: apiVersionSchema,
      kind: kindFieldSchema,
      metadata: { default: {}, allOf: [schemaRef(`${metaPrefix}.ListMeta`)] },
      status: textNode("Success or Failure."),
      message: textNode("Human-readable description of the result."),
      reason: textNode("Machine-readable reason for the failure."),
      details: { type: "object", description: "Additional data associated with the reason." },
      code: { type: "integer", format: "int32", description: "HTTP status code." },
    },
    "x-kubernetes-group-version-kind": [{ group: "", version: "v1", kind: "Status" }],
  },
  [`${metaPrefix}.Patch`]: {
    type: "object",
    description: "Patch is the body of a PATCH request. Its format depends on the Content-Type.",
  },
};
