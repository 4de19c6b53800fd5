import { Duration, UnsignedInt } from "@marcbachmann/cel-js/evaluator";
import { goQuote } from "../../../field-error.ts";
import { decodeUtf8, encodeUtf8 } from "../../../utf8.ts";
import { durationText, timestampText } from "./standard.ts";

/** CEL's `'%s'.format([value])`. */
export function formatString(template: string, values: readonly unknown[]): string {
  let next = 0;
  return template.replace(/%(?:\.(\d{1,2}))?([^]?)/g, (_, precision: string | undefined, verb: string) => {
    if (verb === "%") return "%";
    if (next >= values.length) throw new Error(`index ${next} out of range`);
    const text = clauseText(values[next++], verb, Number(precision ?? 6));
    if (text === undefined) throw new Error(`error during formatting: %${verb} cannot format this argument`);
    return text;
  });
}

/** CEL's `strings.quote`. */
export function quoteString(text: string): string {
  const special = '\x07\b\f\n\r\t\v\\"';
  const escape = (char: string): string =>
    special.includes(char) ? `\\${'abfnrtv\\"'.charAt(special.indexOf(char))}` : char;
  return `"${text.replace(/[\p{Cc}\\"]/gu, escape)}"`;
}

const radixes: Readonly<Record<string, number>> = { b: 2, o: 8, d: 10, x: 16 };

function clauseText(value: unknown, verb: string, precision: number): string | undefined {
  if (verb === "s") return plainText(value);
  if (verb === "X") return clauseText(value, "x", precision)?.toUpperCase();
  const radix = radixes[verb];
  if (radix !== undefined && (typeof value === "bigint" || value instanceof UnsignedInt)) {
    return value.valueOf().toString(radix);
  }
  if (verb === "b" && typeof value === "boolean") return value ? "1" : "0";
  if (verb === "x" && (typeof value === "string" || value instanceof Uint8Array)) {
    const bytes = typeof value === "string" ? encodeUtf8(value) : value;
    return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
  }
  if (typeof value !== "number") return undefined;
  if (verb === "e") return value.toExponential(precision);
  // kube-apiserver formats for the locale en-US, which groups thousands.
  const grouped = (whole: string): string => whole.replace(/\B(?=(?:\d{3})+$)/g, ",");
  return verb === "f" ? value.toFixed(precision).replace(/\d+/, grouped) : undefined;
}

function plainText(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(nestedText).join(", ")}]`;
  if (value instanceof Map) {
    const entries = Array.from(value, ([key, field]) => `${nestedText(key)}:${nestedText(field)}`);
    return `{${entries.sort().join(", ")}}`;
  }
  if (value instanceof Uint8Array) return decodeUtf8(value);
  if (value instanceof Date) return timestampText(value);
  if (value instanceof Duration) return durationText(value);
  if (typeof value !== "object" || value === null || value instanceof UnsignedInt) return String(value);
  // The library's types have a name and a tag.
  if (Symbol.toStringTag in value && "name" in value) return String(value.name);
  throw new Error("error during formatting: %s cannot format this argument");
}

/** A value in a list or map is written as a CEL literal. */
function nestedText(value: unknown): string {
  if (typeof value === "number") return value.toFixed(6);
  const text = plainText(value);
  if (typeof value === "string") return goQuote(text);
  if (value instanceof Uint8Array) return `b${goQuote(text)}`;
  if (value instanceof Date) return `timestamp("${text}")`;
  return value instanceof Duration ? `duration("${text}")` : text;
}
