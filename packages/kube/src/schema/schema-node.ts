import { jsonText } from "../json.ts";
import { compileEnum, type EnumValues } from "./enum-values.ts";
import { type Pattern, compilePattern } from "./pattern.ts";
import type { StructuralSchema } from "./structural-schema.ts";

/**
 * A compiled schema node. Patterns are precompiled, and properties are in a `Map` because one may be named
 * `constructor`.
 */
export interface SchemaNode {
  readonly schema: StructuralSchema;
  readonly properties: ReadonlyMap<string, SchemaNode>;
  /** The properties that have a default. */
  readonly defaulted: readonly (readonly [name: string, node: SchemaNode])[];
  /** The length of the node's own default as JSON, or 0. */
  readonly defaultLength: number;
  /** The node's `additionalProperties`: a schema, `true` ("anything"), `false` ("nothing") or unset. */
  readonly additional: SchemaNode | "anything" | "nothing" | undefined;
  readonly items: SchemaNode | undefined;
  readonly required: readonly string[];
  readonly preservesUnknownFields: boolean;
  readonly embedsResource: boolean;
  readonly intOrString: boolean;
  readonly pattern: Pattern | undefined;
  readonly enum: EnumValues | undefined;
  readonly allOf: readonly SchemaNode[];
  readonly anyOf: readonly SchemaNode[];
  readonly oneOf: readonly SchemaNode[];
  readonly not: SchemaNode | undefined;
}

/** The maximum schema depth, which also limits the recursion when a value is traversed. */
export const schemaDepthMax: number = 100;

/** @throws RangeError if the schema is deeper than `schemaDepthMax`, PatternError if a pattern is invalid. */
export function compileNode(schema: StructuralSchema, depth: number = 0): SchemaNode {
  if (depth > schemaDepthMax) {
    throw new RangeError(`the schema is nested deeper than ${schemaDepthMax} levels`);
  }
  const compile = (child: StructuralSchema): SchemaNode => compileNode(child, depth + 1);
  const { additionalProperties: additional } = schema;
  const properties = Object.entries(schema.properties ?? {}).map(
    ([name, child]) => [name, compile(child)] as const,
  );
  return {
    schema,
    properties: new Map(properties),
    defaulted: properties.filter(([, child]) => child.schema.default !== undefined),
    defaultLength: schema.default === undefined ? 0 : jsonText(schema.default).length,
    additional:
      typeof additional === "object"
        ? compile(additional)
        : additional === undefined
          ? undefined
          : additional
            ? "anything"
            : "nothing",
    items: schema.items === undefined ? undefined : compile(schema.items),
    required: schema.required ?? [],
    preservesUnknownFields: schema["x-kubernetes-preserve-unknown-fields"] === true,
    embedsResource: schema["x-kubernetes-embedded-resource"] === true,
    intOrString: schema["x-kubernetes-int-or-string"] === true,
    pattern:
      schema.pattern === undefined || schema.pattern === "" ? undefined : compilePattern(schema.pattern),
    enum: schema.enum && compileEnum(schema.enum),
    allOf: (schema.allOf ?? []).map(compile),
    anyOf: (schema.anyOf ?? []).map(compile),
    oneOf: (schema.oneOf ?? []).map(compile),
    not: schema.not === undefined ? undefined : compile(schema.not),
  };
}

/** Returns the node for an object's field: its declared property, or else the `additionalProperties` schema. */
export function fieldNode(node: SchemaNode, name: string): SchemaNode | undefined {
  const property = node.properties.get(name);
  if (property !== undefined) return property;
  return typeof node.additional === "object" ? node.additional : undefined;
}
