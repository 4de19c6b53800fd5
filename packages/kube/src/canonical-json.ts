import { isJsonArray, isJsonObject, jsonText } from "./json.ts";
import type { Json } from "./json.ts";

/**
 * Serializes a value as JSON with sorted keys. Equal values give equal strings, so the result can be a set or map key.
 */
export function canonicalText(value: Json): string {
  if (isJsonArray(value)) return `[${value.map(canonicalText).join(",")}]`;
  if (!isJsonObject(value)) return jsonText(value);
  const fields = Object.keys(value)
    .toSorted()
    .map((name) => `${JSON.stringify(name)}:${canonicalText(value[name] ?? null)}`);
  return `{${fields.join(",")}}`;
}
