import { utf8Length } from "@meridian/kube";

/** Checks that parsed JSON has a type. Objects may have further fields, so that a later version can add some. */
export type Shape<T> = (value: unknown) => value is T;

export const isString: Shape<string> = (value) => typeof value === "string";
export const isStrings: Shape<readonly string[]> = arrayOf(isString);
export const isBoolean: Shape<boolean> = (value) => typeof value === "boolean";
export const isNumber: Shape<number> = (value): value is number => Number.isFinite(value);
/** Wall-clock milliseconds that a `Date` can hold. */
export const isTime: Shape<number> = (value): value is number =>
  isNumber(value) && Math.abs(value) <= 8.64e15;

export function oneOf<const T>(...choices: readonly T[]): Shape<T> {
  return (value): value is T => choices.includes(value as T);
}

export function either<A, B>(isA: Shape<A>, isB: Shape<B>): Shape<A | B> {
  return (value) => isA(value) || isB(value);
}

export function optional<T>(shape: Shape<T>): Shape<T | undefined> {
  return (value) => value === undefined || shape(value);
}

export function arrayOf<T>(shape: Shape<T>): Shape<readonly T[]> {
  return (value): value is readonly T[] => Array.isArray(value) && value.every(shape);
}

export function recordOf<T>(shape: Shape<T>): Shape<Readonly<Record<string, T>>> {
  return (value): value is Record<string, T> => isObject(value) && Object.values(value).every(shape);
}

/** Requires a shape for every field of `T`, so that a new field cannot go unchecked. */
export type FieldShapes<T> = { readonly [K in keyof T]-?: Shape<T[K] | undefined> };

export function objectOf<T>(fields: FieldShapes<T>): Shape<T> {
  const shapes = Object.entries<Shape<unknown>>(fields);
  return (value): value is T => isObject(value) && shapes.every(([name, shape]) => shape(value[name]));
}

/** Why a published document cannot be used. `newer`: it has a format version that this program does not know. */
export type Unreadable = "missing" | "oversized" | "malformed" | "newer";

/** Parses a JSON object with a numeric `format` field. Never throws. */
export function parseDocument<T extends object>(
  text: unknown,
  {
    format,
    bytesMax,
    shape,
  }: { readonly format: number; readonly bytesMax: number; readonly shape: Shape<T> },
): T | Unreadable {
  if (text === undefined) return "missing";
  if (!isString(text)) return "malformed";
  if (text.length > bytesMax || utf8Length(text) > bytesMax) return "oversized";
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return "malformed";
  }
  const found = isObject(value) ? value["format"] : undefined;
  if (isNumber(found) && found > format) return "newer";
  return found === format && shape(value) ? value : "malformed";
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
