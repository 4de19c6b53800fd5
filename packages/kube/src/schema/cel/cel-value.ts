import { Duration } from "@marcbachmann/cel-js/evaluator";
import { type Json, type JsonObject, isJsonArray, isJsonObject, ownField } from "../../json.ts";
import { parseTime } from "../../timestamp.ts";
import { parseGoDuration } from "../go-duration.ts";
import { type CelType, dynamicType } from "./cel-type.ts";
import { unorderedLists } from "./equal-cel-values.ts";

/**
 * Converts a JSON value to a CEL value. Whole numbers become `int`, objects with declared properties become messages,
 * other objects become maps, and formatted strings become timestamps, durations or bytes. A value that does not match
 * its type is passed through, so the rule fails on it.
 */
export function celValue(value: Json, type: CelType): unknown {
  if (isJsonArray(value)) {
    const list = value.map((item) => celValue(item, type.kind === "list" ? type.item : dynamicType));
    if (type.kind === "list" && !type.isOrdered) unorderedLists.add(list);
    return list;
  }
  if (isJsonObject(value)) return celObject(value, type);
  if (typeof value === "number") {
    const asInteger = type.kind !== "double" && Number.isInteger(value);
    return asInteger ? BigInt(value) : value;
  }
  return typeof value === "string" ? celText(value, type) : value;
}

function celObject(object: JsonObject, type: CelType): unknown {
  if (type.kind !== "message") {
    const valueType = type.kind === "map" ? type.value : dynamicType;
    const map = new Map<string, unknown>();
    for (const [name, field] of Object.entries(object)) {
      if (field !== undefined) map.set(name, celValue(field, valueType));
    }
    return map;
  }
  const message = new type.constructor() as Record<string, unknown>;
  for (const field of type.fields) {
    // As in kube-apiserver, a null field is absent.
    const value = ownField(object, field.property) ?? undefined;
    if (value !== undefined) message[field.identifier] = celValue(value, field.type);
  }
  return message;
}

function celText(text: string, type: CelType): unknown {
  if (type.kind === "duration") return celDuration(text) ?? text;
  if (type.kind === "bytes") return bytesOf(text);
  if (type.kind !== "timestamp") return text;
  const ms = parseTime(text.length === 10 ? `${text}T00:00:00Z` : text);
  return ms === undefined ? text : new Date(ms);
}

/** Parses a Go duration into the library's `Duration`, or returns `undefined` if it is invalid. */
export function celDuration(text: string): Duration | undefined {
  const nanoseconds = parseGoDuration(text);
  if (nanoseconds === undefined) return undefined;
  return new Duration(nanoseconds / 1_000_000_000n, Number(nanoseconds % 1_000_000_000n));
}

const base64Alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
const base64Values: ReadonlyMap<string, number> = new Map(
  Array.from(base64Alphabet, (char, value) => [char, value]),
);

/**
 * Decodes base64 by hand, because this package cannot use `Buffer` or `atob`. The format has already been validated, so
 * characters outside the alphabet are skipped.
 */
function bytesOf(base64: string): Uint8Array {
  const bytes: number[] = [];
  let bits = 0;
  let bitCount = 0;
  for (const char of base64) {
    const value = base64Values.get(char);
    if (value === undefined) continue;
    bits = ((bits << 6) | value) & 0xffff;
    bitCount += 6;
    if (bitCount < 8) continue;
    bitCount -= 8;
    bytes.push((bits >> bitCount) & 0xff);
  }
  return Uint8Array.from(bytes);
}
