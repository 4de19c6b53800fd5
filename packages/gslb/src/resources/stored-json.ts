import { isJsonObject, utf8Length } from "@meridian/kube";
import * as v from "valibot";

/** Validates parsed JSON. It must not transform, because `parseJson` returns its input. */
export type Schema<T> = v.GenericSchema<T>;

/** Requires a schema for every field of `T`, so that a new field cannot go unchecked. */
export type FieldSchemas<T> = { readonly [K in keyof T]-?: Schema<T[K] | undefined> };

export const strings: Schema<readonly string[]> = v.array(v.string());
export const finite: Schema<number> = v.pipe(v.number(), v.finite());
/** Wall-clock milliseconds that a `Date` can hold. */
export const time: Schema<number> = v.pipe(v.number(), v.minValue(-8.64e15), v.maxValue(8.64e15));

/** Accepts any value or none, for a field that does not decide whether its document is valid. */
export function unchecked<T>(): Schema<T> {
  return v.optional(v.any());
}

/** Unlike `v.object`, it refuses arrays. Further fields are allowed, so that a later version can add some. */
export function objectOf<T>(fields: FieldSchemas<T>): Schema<T> {
  const schema: v.GenericSchema = v.pipe(v.custom(isJsonObject), v.object(fields as v.ObjectEntries));
  return schema as Schema<T>;
}

/** `v.record` would skip the keys `__proto__`, `constructor` and `prototype`. The last two are valid geo tags. */
export function recordOf<T>(schema: Schema<T>): Schema<Readonly<Record<string, T>>> {
  return v.custom((value) => isJsonObject(value) && Object.values(value).every((each) => v.is(schema, each)));
}

/** Returns the value as it was stored, including unknown fields, or `undefined` if it is invalid. Never throws. */
export function parseJson<T>(text: string, schema: Schema<T>): T | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return v.is(schema, value) ? value : undefined;
  } catch {
    return undefined;
  }
}

/** Why a published document cannot be used. `newer`: it has a format version that this program does not know. */
export type Unreadable = "missing" | "oversized" | "malformed" | "newer";

const versioned = v.object({ format: finite });

/** Parses a JSON object with a numeric `format` field. Never throws. */
export function parseDocument<T extends object>(
  text: unknown,
  {
    format,
    bytesMax,
    schema,
  }: { readonly format: number; readonly bytesMax: number; readonly schema: Schema<T> },
): T | Unreadable {
  if (text === undefined) return "missing";
  if (typeof text !== "string") return "malformed";
  if (text.length > bytesMax || utf8Length(text) > bytesMax) return "oversized";
  const value = parseJson(text, versioned);
  if (value !== undefined && value.format > format) return "newer";
  return value?.format === format && v.is(schema, value) ? value : "malformed";
}
