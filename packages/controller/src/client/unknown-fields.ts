import { truncatedMapOf } from "./map-limit.ts";

/**
 * A property of objects decoded with a schema (protobuf): the number of fields that the schema does not know. Those
 * fields are missing from the object, so an update would delete them on the server. `{ ...object }` keeps the property.
 */
export const unknownFields: unique symbol = Symbol("unknown fields");

/** The number of fields that were dropped when the object was decoded. */
export function unknownFieldsOf(object: object): number {
  return (object as { readonly [unknownFields]?: number })[unknownFields] ?? 0;
}

/** Whether the object was decoded without dropping any field. */
export function isFullyDecoded(object: object | undefined): boolean {
  return object === undefined || (unknownFieldsOf(object) === 0 && truncatedMapOf(object) === undefined);
}
