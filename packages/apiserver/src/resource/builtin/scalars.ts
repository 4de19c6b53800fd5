import {
  canonicalQuantity,
  formatTime,
  type Json,
  jsonText,
  parseTime,
  type StructuralSchema,
} from "@meridian/kube";
import type { ScalarType } from "@meridian/kube/built-in";

/** How a scalar type of the built-in kinds appears in JSON. */
export interface Scalar {
  /** Returns the value as Go would encode it after decoding it, or `undefined` if Go cannot decode it. */
  readonly canonical: (value: Json) => Json | undefined;
  readonly zero: Json;
  /** Completes the error message "must be …". */
  readonly expected: string;
  readonly schema: StructuralSchema;
}

const time = {
  zero: null,
  expected: "an RFC 3339 time, such as 2026-01-02T03:04:05Z",
  schema: { type: "string", format: "date-time" },
} as const;

export const scalars: Readonly<Record<ScalarType, Scalar>> = {
  string: {
    canonical: ifString((text) => text),
    zero: "",
    expected: "of type string",
    schema: { type: "string" },
  },
  bool: {
    canonical: (value) => (typeof value === "boolean" ? value : undefined),
    zero: false,
    expected: "of type boolean",
    schema: { type: "boolean" },
  },
  int32: {
    canonical: int32,
    zero: 0,
    expected: "of type integer (int32)",
    schema: { type: "integer", format: "int32" },
  },
  int64: {
    canonical: int64,
    zero: 0,
    expected: "of type integer (int64)",
    schema: { type: "integer", format: "int64" },
  },
  double: {
    canonical: (value) => (isNumeric(value) ? Number(value) : undefined),
    zero: 0,
    expected: "of type number",
    schema: { type: "number", format: "double" },
  },
  bytes: {
    canonical: ifString(base64),
    zero: null,
    expected: "a base64 string (illegal base64 data)",
    schema: { type: "string", format: "byte" },
  },
  Time: { ...time, canonical: ifString(wholeSeconds) },
  MicroTime: { ...time, canonical: ifString(microseconds) },
  Quantity: {
    canonical: (value) => canonicalQuantity(typeof value === "string" ? value.trim() : jsonText(value)),
    zero: "0",
    expected:
      "a quantity, such as 500m or 2Gi: quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'",
    schema: { "x-kubernetes-int-or-string": true },
  },
  IntOrString: {
    canonical: (value) => (typeof value === "string" ? value : int32(value)),
    zero: 0,
    expected: "of type string or integer (int32)",
    schema: { "x-kubernetes-int-or-string": true },
  },
  Json: {
    canonical: (value) => value,
    zero: null,
    expected: "JSON",
    schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true },
  },
  Strings: {
    canonical: (value) =>
      Array.isArray(value) && value.every((item) => typeof item === "string") ? value : undefined,
    zero: null,
    expected: "an array of strings",
    schema: { type: "array", items: { type: "string" } },
  },
};

function ifString(canonical: (text: string) => Json | undefined): Scalar["canonical"] {
  return (value) => (typeof value === "string" ? canonical(value) : undefined);
}

function int32(value: Json): number | undefined {
  return typeof value === "number" && (value | 0) === value ? value : undefined;
}

/** A `bigint` from the parser is within the range. */
function int64(value: Json): Json | undefined {
  const fits =
    typeof value === "number" ? Number.isInteger(value) && Math.abs(value) < 2 ** 63 : isNumeric(value);
  return fits ? value : undefined;
}

/** Integers beyond 2^53 are parsed as `bigint`. */
function isNumeric(value: unknown): boolean {
  return typeof value === "number" || typeof value === "bigint";
}

/** Go ignores line breaks in base64, and requires padding. */
function base64(text: string): string | undefined {
  const joined = text.replace(/[\r\n]/g, "");
  return joined.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(joined) ? joined : undefined;
}

/** Most times are already canonical. Days after the 28th need the calendar. */
const plainTime = /^[12]\d{3}-(?:0[1-9]|1[0-2])-(?:0[1-9]|1\d|2[0-8])T(?:[01]\d|2[0-3]):[0-5]\d:[0-5]\dZ$/;

/** Go's zero time is encoded as `null`. */
function wholeSeconds(text: string): string | null | undefined {
  if (plainTime.test(text)) return text;
  if (text.startsWith("0001-01-01T00:00:00")) return null;
  const ms = parseTime(text);
  return ms === undefined ? undefined : formatTime(ms);
}

/** Copies the decimal places as text, because milliseconds in a double can lose microsecond precision. */
function microseconds(text: string): string | null | undefined {
  const whole = wholeSeconds(text);
  const fraction = /\.(\d+)/.exec(text)?.[1] ?? "";
  return whole && whole.replace("Z", `.${fraction.slice(0, 6).padEnd(6, "0")}Z`);
}
