import {
  badRequest,
  type Json,
  type JsonObject,
  isJsonObject,
  ownField,
  type StructuralSchema,
  jsonText,
} from "@meridian/kube";
import type { PathElement } from "./field-set.ts";

/** The granularity at which managers own a value. */
export type ValueKind =
  /** The value is atomic and has one owner. */
  | { readonly kind: "whole" }
  /** Each field is owned separately. */
  | { readonly kind: "fields" }
  /** Each list item, identified by its keys, is owned separately. */
  | { readonly kind: "keyed items"; readonly keys: readonly string[] }
  /** Each set member is owned separately. */
  | { readonly kind: "members" };

/** Unless the schema says otherwise, objects are granular and lists are atomic (KEP-555). */
export function valueKind(value: Json, schema: StructuralSchema | undefined): ValueKind {
  if (isJsonObject(value)) {
    return { kind: schema?.["x-kubernetes-map-type"] === "atomic" ? "whole" : "fields" };
  }
  if (!Array.isArray(value)) return { kind: "whole" };
  switch (schema?.["x-kubernetes-list-type"]) {
    case "map":
      return { kind: "keyed items", keys: schema["x-kubernetes-list-map-keys"] ?? [] };
    case "set":
      return { kind: "members" };
    case "atomic":
    case undefined:
      return { kind: "whole" };
  }
}

export function fieldSchema(
  schema: StructuralSchema | undefined,
  field: string,
): StructuralSchema | undefined {
  if (field === "metadata" && schema?.["x-kubernetes-embedded-resource"] === true) return objectMetaSchema;
  const { additionalProperties, properties } = schema ?? {};
  if (properties !== undefined && Object.hasOwn(properties, field)) return properties[field];
  return typeof additionalProperties === "object" ? additionalProperties : undefined;
}

/** Whether the field is a declared property rather than a map entry. */
export function isNamedField(schema: StructuralSchema | undefined, field: string): boolean {
  return schema?.properties !== undefined && Object.hasOwn(schema.properties, field);
}

/** Returns the children of a value with their path elements and schemas. An atomic value has none. */
export function partsOf(
  value: Json,
  schema: StructuralSchema | undefined,
): readonly (readonly [element: PathElement, part: Json, schema: StructuralSchema | undefined])[] {
  const kind = valueKind(value, schema);
  switch (kind.kind) {
    case "whole":
      return [];
    case "fields":
      return Object.keys(value as JsonObject).map((field) => [
        `f:${field}`,
        (value as JsonObject)[field]!,
        fieldSchema(schema, field),
      ]);
    case "keyed items":
      return (value as readonly Json[]).map((item) => [
        keyElement(item, kind.keys, schema),
        item,
        schema?.items,
      ]);
    case "members":
      return (value as readonly Json[]).map((item) => [`v:${jsonText(item)}`, item, schema?.items]);
  }
}

/**
 * Rejects duplicate keys in list-maps and duplicate members in sets.
 *
 * @throws StatusError 400.
 */
export function checkDistinct(
  value: Json,
  schema: StructuralSchema | undefined,
  path: readonly PathElement[],
): void {
  const parts = partsOf(value, schema);
  const seen = new Set<PathElement>();
  for (const [element, part, below] of parts) {
    if (seen.has(element))
      throw badRequest(`${pathText(path) || "."}: duplicate entries for key ${elementText(element)}`);
    seen.add(element);
    if (typeof part === "object") checkDistinct(part, below, [...path, element]);
  }
}

function keyElement(item: Json, keys: readonly string[], schema: StructuralSchema | undefined): PathElement {
  if (!isJsonObject(item)) return `v:${jsonText(item)}`;
  let fields = "";
  for (const key of keys.toSorted()) {
    const content = ownField(item, key) ?? schema?.items?.properties?.[key]?.default;
    if (content !== undefined) fields += `,${jsonText(key)}:${jsonText(content)}`;
  }
  return `k:{${fields.slice(1)}}`;
}

/** Formats a path for messages, such as `.spec.ports[port=80].name`. */
export function pathText(path: readonly PathElement[]): string {
  return path.map(elementText).join("");
}

function elementText(element: PathElement): string {
  const content = element.slice(2);
  switch (element.slice(0, 2)) {
    case "k:":
      return `[${Object.entries(JSON.parse(content) as JsonObject)
        .map(([key, value]) => `${key}=${jsonText(value)}`)
        .join(",")}]`;
    case "v:":
      return `[=${content}]`;
    case "i:":
      return `[${content}]`;
    default:
      return `.${content}`;
  }
}

const objectMetaSchema: StructuralSchema = {
  type: "object",
  properties: {
    generateName: { type: "string" },
    labels: { type: "object", additionalProperties: { type: "string" } },
    annotations: { type: "object", additionalProperties: { type: "string" } },
    finalizers: { type: "array", items: { type: "string" }, "x-kubernetes-list-type": "set" },
    ownerReferences: {
      type: "array",
      items: { type: "object", "x-kubernetes-map-type": "atomic" },
      "x-kubernetes-list-type": "map",
      "x-kubernetes-list-map-keys": ["uid"],
    },
  },
};

const schemasWithMetadata = new WeakMap<StructuralSchema, StructuralSchema>();

/** Adds the common `metadata` schema to a kind's schema. */
export function withObjectMeta(schema: StructuralSchema): StructuralSchema {
  return schemasWithMetadata.getOrInsertComputed(schema, () => ({
    ...schema,
    properties: { ...schema.properties, metadata: objectMetaSchema },
  }));
}
