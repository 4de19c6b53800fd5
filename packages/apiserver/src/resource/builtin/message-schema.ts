import {
  badRequest,
  causesText,
  type CompiledSchema,
  type Json,
  type StructuralSchema,
} from "@meridian/kube";
import { builtInKinds, type FieldDescription, type MessageDescription } from "@meridian/kube/built-in";
import { type ApiObject, asObject } from "../definition.ts";
import { decodeMessage } from "./json-decoder.ts";
import { scalars } from "./scalars.ts";

/**
 * The schema of a built-in kind, which is looked up on first use. It checks types only: as in kube-apiserver, enums and
 * required fields are checked by each kind's validation. `prune` includes the work of `applyDefaults`.
 */
export function builtInSchema(apiVersion: string, kind: string): CompiledSchema {
  let found: MessageDescription | undefined;
  const message = (): MessageDescription => (found ??= messageOfKind(apiVersion, kind));
  return {
    get schema() {
      return structuralSchemaOf(message());
    },
    prune: (value) => decodeMessage(message(), value).value,
    unknownFields: (value) => decodeMessage(message(), value).unknownFields,
    applyDefaults: (value) => decodeMessage(message(), value, { keepUnknown: true }).value,
    validate: (value) => decodeMessage(message(), value).typeErrors,
  };
}

/** Decodes the body of a subresource that has its own kind, such as Eviction. @throws StatusError 400. */
export function decodeKind(apiVersion: string, kind: string, body: unknown): ApiObject {
  const { typeErrors, value } = decodeMessage(messageOfKind(apiVersion, kind), body as Json);
  if (typeErrors.length > 0)
    throw badRequest(`the body cannot be handled as a ${kind}: ${causesText(typeErrors)}`);
  return asObject(value);
}

/** @throws RangeError if the kind is not built in. */
export function messageOfKind(apiVersion: string, kind: string): MessageDescription {
  const message = builtInKinds.ofKind(apiVersion, kind);
  if (message === undefined) throw new RangeError(`${apiVersion} ${kind} is not a built-in kind`);
  return message;
}

const structuralSchemas = new Map<MessageDescription, StructuralSchema>();

/** A structural schema cannot be recursive, so a message that contains itself is opaque there. */
function structuralSchemaOf(message: MessageDescription): StructuralSchema {
  const known = structuralSchemas.get(message);
  if (known !== undefined) return known;
  structuralSchemas.set(message, scalars.Json.schema);
  const schema = objectSchema(message, (type) =>
    typeof type === "string" ? scalars[type].schema : structuralSchemaOf(type),
  );
  structuralSchemas.set(message, schema);
  return schema;
}

/** Describes a message in OpenAPI's terms. `schemaOf` inlines the type of a field or refers to it. */
export function objectSchema(
  message: MessageDescription,
  schemaOf: (type: FieldDescription["type"]) => StructuralSchema,
): StructuralSchema {
  if (message.union) return { "x-kubernetes-preserve-unknown-fields": true };
  const fields = [...message.properties.values()];
  const required = fields.filter((field) => field.required).map(({ name }) => name);
  return {
    type: "object",
    properties: {
      ...(message.typeMeta && { apiVersion: scalars.string.schema, kind: scalars.string.schema }),
      ...Object.fromEntries(fields.map((field) => [field.name, fieldSchema(field, schemaOf(field.type))])),
    },
    ...(required.length > 0 && { required }),
    ...(message.mapType && { "x-kubernetes-map-type": message.mapType }),
  };
}

function fieldSchema(field: FieldDescription, ofType: StructuralSchema): StructuralSchema {
  const element = field.enum === undefined ? ofType : { ...ofType, enum: field.enum };
  const shapes = {
    one: element,
    list: { type: "array", items: element },
    map: { type: "object", additionalProperties: element },
  } as const;
  // A list key that is always present has its zero value as the default, so an applied configuration may omit it.
  const zero = field.presence === "=" && typeof field.type === "string" ? scalars[field.type].zero : null;
  const fallback = field.default ?? (field.shape === "one" && !zero ? zero : null);
  return {
    ...shapes[field.shape],
    ...(fallback !== null && { default: fallback }),
    ...(field.listType && { "x-kubernetes-list-type": field.listType }),
    ...(field.listMapKeys && { "x-kubernetes-list-map-keys": field.listMapKeys }),
    ...(field.mapType && { "x-kubernetes-map-type": field.mapType }),
    ...(field.patchStrategy && { "x-kubernetes-patch-strategy": field.patchStrategy }),
    ...(field.patchMergeKey && { "x-kubernetes-patch-merge-key": field.patchMergeKey }),
  };
}
