import type { OpenApiNode } from "./built-in-schemas.ts";

/** Reduces an OpenAPI v3 schema to what Swagger 2.0 can express, such that it accepts at least the same values. */
export function swaggerSchema(schema: OpenApiNode): OpenApiNode {
  const { allOf, anyOf: _anyOf, oneOf, not: _not, nullable, ...rest } = schema;
  const { $ref, additionalProperties, items, properties, type, ...result } = rest;
  const reference = $ref ?? (allOf as readonly OpenApiNode[] | undefined)?.[0]?.["$ref"];
  if (typeof reference === "string")
    return { ...result, $ref: reference.replace("components/schemas", "definitions") };
  if (nullable === true) return result;
  // Clients reject the fields that a schema with `properties` does not list.
  if (schema["x-kubernetes-preserve-unknown-fields"] === true) {
    const kinds = schema["x-kubernetes-group-version-kind"];
    if (kinds !== undefined) return { type: "object", "x-kubernetes-group-version-kind": kinds };
    return { ...result, ...(type === "object" && { type }) };
  }
  const fields = Object.entries((properties ?? {}) as Readonly<Record<string, OpenApiNode>>);
  return {
    ...result,
    // Quantity and IntOrString have only alternatives.
    type: type ?? (oneOf === undefined ? undefined : "string"),
    properties: properties && Object.fromEntries(fields.map(([name, field]) => [name, swaggerSchema(field)])),
    items: items && swaggerSchema(items as OpenApiNode),
    additionalProperties:
      typeof additionalProperties === "object"
        ? swaggerSchema(additionalProperties as OpenApiNode)
        : additionalProperties,
  };
}
