import type { StructuralSchema } from "@meridian/kube";

/** Helpers for writing the built-in schemas. Each takes the field's description as its first argument. */

type Extra = Omit<StructuralSchema, "type" | "description">;

export function text(description: string, extra: Extra = {}): StructuralSchema {
  return { type: "string", description, ...extra };
}

export function choice(description: string, values: readonly string[], fallback?: string): StructuralSchema {
  return { type: "string", description, enum: values, ...(fallback !== undefined && { default: fallback }) };
}

export function time(description: string): StructuralSchema {
  return { type: "string", format: "date-time", description, nullable: true };
}

export function integer(description: string, extra: Extra = {}): StructuralSchema {
  return { type: "integer", format: "int32", description, ...extra };
}

export function long(description: string, extra: Extra = {}): StructuralSchema {
  return { type: "integer", format: "int64", description, ...extra };
}

export function flag(description: string, extra: Extra = {}): StructuralSchema {
  return { type: "boolean", description, ...extra };
}

export function intOrText(description: string): StructuralSchema {
  return { description, "x-kubernetes-int-or-string": true };
}

export function object(
  description: string,
  properties: Readonly<Record<string, StructuralSchema>>,
  required: readonly string[] = [],
): StructuralSchema {
  return { type: "object", description, properties, ...(required.length > 0 && { required }) };
}

/** A map of strings. */
export function texts(description: string): StructuralSchema {
  return { type: "object", description, additionalProperties: { type: "string" } };
}

/** Marks an object as atomic for server-side apply. */
export function whole(schema: StructuralSchema): StructuralSchema {
  return { ...schema, "x-kubernetes-map-type": "atomic" };
}

/** An atomic list. */
export function list(description: string, items: StructuralSchema): StructuralSchema {
  return { type: "array", description, items, "x-kubernetes-list-type": "atomic" };
}

/** A list-map whose items are identified by `keys`. Strategic merge patches use the first key. */
export function keyedList(
  description: string,
  keys: readonly [string, ...string[]],
  items: StructuralSchema,
): StructuralSchema {
  return {
    type: "array",
    description,
    items,
    "x-kubernetes-list-type": "map",
    "x-kubernetes-list-map-keys": keys,
    "x-kubernetes-patch-strategy": "merge",
    "x-kubernetes-patch-merge-key": keys[0],
  };
}

/** An object that preserves unknown fields. */
export function open(
  description: string,
  properties: Readonly<Record<string, StructuralSchema>> = {},
): StructuralSchema {
  return { type: "object", description, properties, "x-kubernetes-preserve-unknown-fields": true };
}

/** The root schema of a kind: the standard fields plus `properties`. */
export function kind(
  description: string,
  properties: Readonly<Record<string, StructuralSchema>>,
  required: readonly string[] = [],
): StructuralSchema {
  return {
    type: "object",
    description,
    properties: {
      apiVersion: text("API group and version of the object, such as `apps/v1`."),
      kind: text("Kind of the object, in CamelCase."),
      metadata: { type: "object", description: "Standard object metadata." },
      ...properties,
    },
    ...(required.length > 0 && { required }),
  };
}

/** The root schema of a kind that is only partly described. Unknown fields are preserved. */
export function openKind(
  description: string,
  properties: Readonly<Record<string, StructuralSchema>> = {},
): StructuralSchema {
  return { ...kind(description, properties), "x-kubernetes-preserve-unknown-fields": true };
}

/** The conditions of a status. */
export function conditions(): StructuralSchema {
  return keyedList(
    "Latest observations of the object's state, one per condition type.",
    ["type"],
    object(
      "A status condition.",
      {
        type: text("Type of the condition."),
        status: choice("Status of the condition.", ["True", "False", "Unknown"]),
        observedGeneration: long("The metadata.generation that the condition was set for."),
        lastTransitionTime: time("Time at which the status last changed."),
        lastUpdateTime: time("Time at which the condition was last updated."),
        lastHeartbeatTime: time("Time of the last heartbeat for the condition."),
        lastProbeTime: time("Time at which the condition was last probed."),
        reason: text("Machine-readable reason for the last transition."),
        message: text("Human-readable details about the last transition."),
      },
      ["type", "status"],
    ),
  );
}

/** A reference to any object. */
export function objectReference(description: string): StructuralSchema {
  return whole(
    object(description, {
      apiVersion: text("API version of the referenced object."),
      kind: text("Kind of the referenced object."),
      namespace: text("Namespace of the referenced object."),
      name: text("Name of the referenced object."),
      uid: text("UID of the referenced object."),
      resourceVersion: text("Resource version of the referenced object."),
      fieldPath: text("Path of a field, if the reference is to part of the object."),
    }),
  );
}

/** A label selector in its structured form. */
export function labelSelector(description: string): StructuralSchema {
  return whole(
    object(description, {
      matchLabels: texts("Labels that an object must have, with these values."),
      matchExpressions: list(
        "Label selector requirements, all of which must match.",
        object(
          "A label selector requirement.",
          {
            key: text("Label key that the requirement applies to."),
            operator: text("In, NotIn, Exists or DoesNotExist."),
            values: list("Values for the In and NotIn operators.", { type: "string" }),
          },
          ["key", "operator"],
        ),
      ),
    }),
  );
}
