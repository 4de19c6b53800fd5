import { isJsonObject, type Json, type JsonObject, ownField } from "@meridian/kube";

/** Returns the value at a path, or `undefined`. */
export function at(object: unknown, ...path: readonly string[]): Json | undefined {
  let value = object as Json | undefined;
  for (const field of path) {
    if (!isJsonObject(value)) return undefined;
    value = ownField(value, field);
  }
  return value;
}

/** Formats a scalar as a string. Returns the empty string for other values. */
export function textOf(value: unknown): string {
  return typeof value === "string"
    ? value
    : typeof value === "number" || typeof value === "boolean"
      ? String(value)
      : "";
}

/** Returns the value at a path as a string, or the empty string. */
export function textAt(object: unknown, ...path: readonly string[]): string {
  return textOf(at(object, ...path));
}

/** Returns the number at a path, or 0. */
export function numberAt(object: unknown, ...path: readonly string[]): number {
  const value = at(object, ...path);
  return typeof value === "number" ? value : 0;
}

/** Returns the objects in the list at a path, or an empty array. */
export function objectsAt(object: unknown, ...path: readonly string[]): readonly JsonObject[] {
  const value = at(object, ...path);
  return Array.isArray(value) ? value.filter(isJsonObject) : [];
}

/** Returns the number of fields or items at a path. */
export function sizeAt(object: unknown, ...path: readonly string[]): number {
  const value = at(object, ...path);
  return typeof value === "object" && value !== null ? Object.keys(value).length : 0;
}
