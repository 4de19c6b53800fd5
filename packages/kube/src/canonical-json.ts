import { type Json, isJsonArray, isJsonObject, jsonText } from "./json.ts";

/**
 * Serializes a value as JSON with sorted keys. Equal values give equal strings, so the result can be a set or map key.
 */
export function canonicalJson(value: Json): string {
  if (isJsonArray(value)) return `[${value.map(canonicalJson).join(",")}]`;
  if (!isJsonObject(value)) return jsonText(value);
  const fields = Object.keys(value)
    .toSorted()
    .map((name) => `${JSON.stringify(name)}:${canonicalJson(value[name] ?? null)}`);
  return `{${fields.join(",")}}`;
}
