import { type Json, jsonText } from "./json.ts";
import type { StatusCause } from "./status.ts";

const fieldLengthMax = 1_024;

/** Returns the path of a child field: `childPath("spec", "dnsName")` is `spec.dnsName`. An empty parent is the root. A name is cut at 1,024 characters. */
export function childPath(parent: string, field: string): string {
  // Every error below a field repeats its name.
  const name = field.length > fieldLengthMax ? `${field.slice(0, fieldLengthMax)}...` : field;
  return parent === "" ? name : `${parent}.${name}`;
}

/** Returns the path of an array item or map entry: `spec.endpoints[0]`, `metadata.labels[app]`. */
export function itemPath(parent: string, key: number | string): string {
  return `${parent}[${key}]`;
}

/** Returns a field error for a missing required value. */
export function required(field: string, detail: string = ""): StatusCause {
  return cause("FieldValueRequired", field, join("Required value", detail));
}

/** Returns a field error for an invalid value. Pass `omitted` to keep a long or secret value out of the message. */
export function invalidValue(field: string, value: Json | typeof omitted, detail: string): StatusCause {
  return cause("FieldValueInvalid", field, join(`Invalid value${valueText(value)}`, detail));
}

/** Returns a field error for a value of the wrong type. */
export function invalidType(field: string, value: Json | typeof omitted, detail: string): StatusCause {
  return cause("FieldValueTypeInvalid", field, join(`Invalid value${valueText(value)}`, detail));
}

/** Returns a field error for a value that is not one of the supported values. */
export function notSupported(field: string, value: Json, supported: readonly string[]): StatusCause {
  const detail = supported.length === 0 ? "" : `supported values: ${supported.map(goQuote).join(", ")}`;
  return cause("FieldValueNotSupported", field, join(`Unsupported value${valueText(value)}`, detail));
}

/** Returns a field error for a field that may not be set in this context. */
export function forbiddenField(field: string, detail: string): StatusCause {
  return cause("FieldValueForbidden", field, join("Forbidden", detail));
}

/** Returns a field error for a value that must be unique but is repeated. */
export function duplicate(field: string, value: Json): StatusCause {
  return cause("FieldValueDuplicate", field, `Duplicate value${valueText(value)}`);
}

/** Returns a field error for a value that is too long. The message does not include the value. */
export function tooLong(field: string, bytesMax: number): StatusCause {
  const detail = bytesMax >= 0 ? `may not be more than ${bytesMax} bytes` : "value is too long";
  return cause("FieldValueTooLong", field, join("Too long", detail));
}

/** Returns a field error for a collection with too many items. */
export function tooMany(field: string, actual: number, max: number): StatusCause {
  const detail = `must have at most ${max} ${max === 1 ? "item" : "items"}`;
  return cause("FieldValueTooMany", field, join(`Too many: ${actual}`, detail));
}

/** Returns a field error for a failure of the validator itself. */
export function internalFieldError(field: string, detail: string): StatusCause {
  return cause("InternalError", field, join("Internal error", detail));
}

/** A placeholder that keeps the value out of a field error's message. */
export const omitted: unique symbol = Symbol("omitted");

/** Quotes a string like Go's `%q`, as kube-apiserver does in its messages. */
export function goQuote(text: string): string {
  return `"${text.replace(/[^ !#-[\]-~]/gu, quoteChar)}"`;
}

const shortEscapes: Readonly<Record<string, string>> = {
  '"': '\\"',
  "\\": "\\\\",
  "\u0007": "\\a",
  "\b": "\\b",
  "\f": "\\f",
  "\n": "\\n",
  "\r": "\\r",
  "\t": "\\t",
  "\v": "\\v",
};

function quoteChar(char: string): string {
  const short = shortEscapes[char];
  if (short !== undefined) return short;
  const code = char.codePointAt(0) ?? 0;
  if (code < 0x20 || code === 0x7f) return `\\x${hex(code, 2)}`;
  if (!/[\p{C}\p{Z}]/u.test(char)) return char;
  return code > 0xffff ? `\\U${hex(code, 8)}` : `\\u${hex(code, 4)}`;
}

const hex = (code: number, digits: number): string => code.toString(16).padStart(digits, "0");

function valueText(value: Json | typeof omitted): string {
  if (value === omitted) return "";
  return typeof value === "string" ? `: ${goQuote(value)}` : `: ${jsonText(value)}`;
}

const join = (head: string, detail: string): string => (detail === "" ? head : `${head}: ${detail}`);

const cause = (reason: string, field: string, message: string): StatusCause => ({
  reason,
  message,
  field: field === "" ? "<nil>" : field,
});
