import type { Environment } from "@marcbachmann/cel-js";
import type { SchemaNode } from "../schema-node.ts";
import { fieldIdentifiers } from "./field-escaping.ts";

/** The CEL type of a schema node. `name` is the type in the library's declaration syntax. */
export type CelType = { readonly name: string } & (
  | { readonly kind: ScalarKind | "dyn" }
  | { readonly kind: "list"; readonly item: CelType; readonly isOrdered: boolean }
  | { readonly kind: "map"; readonly value: CelType }
  | {
      readonly kind: "message";
      readonly fields: readonly CelField[];
      /** The library distinguishes message types by their constructors. */
      readonly constructor: new () => object;
    }
);

type ScalarKind = "string" | "int" | "double" | "bool" | "bytes" | "timestamp" | "duration";

export interface CelField {
  readonly property: string;
  /** The property's name in CEL. */
  readonly identifier: string;
  readonly type: CelType;
}

export const dynamicType: CelType = { name: "dyn", kind: "dyn" };

const scalar = (name: string, kind: ScalarKind): CelType => ({ name, kind });

const stringType: CelType = scalar("string", "string");
const textTypes: ReadonlyMap<string, CelType> = new Map<string, CelType>([
  ["date", scalar("google.protobuf.Timestamp", "timestamp")],
  ["date-time", scalar("google.protobuf.Timestamp", "timestamp")],
  ["datetime", scalar("google.protobuf.Timestamp", "timestamp")],
  ["duration", scalar("google.protobuf.Duration", "duration")],
  ["byte", scalar("bytes", "bytes")],
]);
const scalarTypes: ReadonlyMap<string, CelType> = new Map<string, CelType>([
  ["integer", scalar("int", "int")],
  ["number", scalar("double", "double")],
  ["boolean", scalar("bool", "bool")],
]);

/** Declares the CEL types of a node and its descendants. */
export function declareCelType(env: Environment, node: SchemaNode, isResource: boolean): CelType {
  let messages = 0;
  return declare(node, isResource || node.embedsResource);

  function declare(at: SchemaNode, asResource: boolean = at.embedsResource): CelType {
    const type = declareNonNull(at, asResource);
    // The library checks values against their declared type, and no other type includes null.
    return at.schema.nullable === true ? { ...type, name: "dyn" } : type;
  }

  function declareNonNull(at: SchemaNode, asResource: boolean): CelType {
    const { type, format } = at.schema;
    if (at.intOrString || type === undefined) return dynamicType;
    switch (type) {
      case "string":
        return textTypes.get(format ?? "") ?? stringType;
      case "integer":
      case "number":
      case "boolean":
        return scalarTypes.get(type) ?? dynamicType;
      case "array": {
        const item = at.items === undefined ? dynamicType : declare(at.items);
        const isOrdered = (at.schema["x-kubernetes-list-type"] ?? "atomic") === "atomic";
        return { kind: "list", name: `list<${item.name}>`, item, isOrdered };
      }
      case "object":
        return declareObject(at, asResource);
    }
  }

  function declareObject(at: SchemaNode, asResource: boolean): CelType {
    if (at.properties.size === 0 && !asResource) {
      const value = typeof at.additional === "object" ? declare(at.additional) : dynamicType;
      return { kind: "map", name: `map<string, ${value.name}>`, value };
    }
    const types = new Map(Array.from(at.properties, ([name, child]) => [name, declare(child)]));
    if (asResource) {
      const metadata = declareMessage(new Map(["name", "generateName"].map((name) => [name, stringType])));
      types.set("apiVersion", stringType).set("kind", stringType).set("metadata", metadata);
    }
    return declareMessage(types);
  }

  function declareMessage(types: ReadonlyMap<string, CelType>): CelType {
    const name = `Object${++messages}`;
    const fields = Array.from(types).flatMap(([property, type]) =>
      fieldIdentifiers(property).map((identifier) => ({ property, identifier, type })),
    );
    class Message {}
    const declared = Object.fromEntries(fields.map(({ identifier, type }) => [identifier, type.name]));
    env.registerType(name, { ctor: Message, fields: declared });
    return { kind: "message", name, fields, constructor: Message };
  }
}
