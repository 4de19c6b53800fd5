import { canonicalJson } from "../canonical-json.ts";
import { type Json, jsonText } from "../json.ts";

/** A compiled `enum`, so that checking a value takes no time in proportion to the list. */
export interface EnumValues {
  /** The `canonicalJson` of each value. */
  readonly allowed: ReadonlySet<string>;
  /** The values that an error lists. */
  readonly listed: readonly string[];
}

/** Each invalid value repeats the list. */
const listedLengthMax = 2_048;

export function compileEnum(values: readonly Json[]): EnumValues {
  const allowed = new Set(values.map(canonicalJson));
  const listed: string[] = [];
  let length = 0;
  for (const value of values) {
    const text = typeof value === "string" ? value : jsonText(value);
    length += text.length + '"", '.length;
    if (length > listedLengthMax) {
      listed.push("...");
      break;
    }
    listed.push(text);
  }
  return { allowed, listed };
}
