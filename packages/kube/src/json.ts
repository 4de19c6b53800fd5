/** Any JSON value. */
export type Json = null | boolean | number | string | readonly Json[] | JsonObject;

/** A JSON object. Fields are never `undefined`. */
export interface JsonObject {
  readonly [field: string]: Json;
}

/** True if the value is an object other than `null` or an array. */
export function isJsonObject(value: unknown): value is JsonObject {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** True for JSON arrays. `Array.isArray` alone does not narrow a readonly union. */
export function isJsonArray(value: unknown): value is readonly Json[] {
  return Array.isArray(value);
}

/**
 * Reads an own property. Use it for untrusted field names, because `object[name]` also finds inherited properties such
 * as `constructor` and `toString`.
 */
export function ownField<T = Json>(
  object: Readonly<Record<string, T>> | undefined,
  name: string,
): T | undefined {
  return object !== undefined && Object.hasOwn(object, name) ? object[name] : undefined;
}

/**
 * Sets an own property. Unlike plain assignment, it treats `__proto__` as a field and does not change the prototype.
 */
export function setField(object: Record<string, Json>, name: string, value: Json): void {
  if (name === "__proto__") {
    Object.defineProperty(object, name, { value, enumerable: true, configurable: true, writable: true });
  } else {
    object[name] = value;
  }
}

/** Returns the JSON Schema type of a value. Whole numbers are `integer`. */
export function jsonTypeOf(
  value: Json,
): "null" | "boolean" | "integer" | "number" | "string" | "array" | "object" {
  if (value === null) return "null";
  if (Array.isArray(value)) return "array";
  if (typeof value === "boolean") return "boolean";
  if (typeof value === "number") return Number.isInteger(value) ? "integer" : "number";
  // The API server parses integers beyond 2^53 as `bigint` to preserve their precision.
  if (typeof (value as unknown) === "bigint") return "integer";
  return typeof value === "string" ? "string" : "object";
}

/** Like `JSON.stringify`, but also serializes `bigint` values (used for integers beyond 2^53) as JSON numbers. */
export function jsonText(value: unknown): string {
  try {
    return JSON.stringify(value);
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    return textWithIntegers(value);
  }
}

function textWithIntegers(value: unknown): string {
  if (typeof value === "bigint") return String(value);
  if (Array.isArray(value)) return `[${value.map(textWithIntegers).join(",")}]`;
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  return `{${fields.map(([name, field]) => `${JSON.stringify(name)}:${textWithIntegers(field)}`).join(",")}}`;
}
