import { canonicalJson } from "../canonical-json.ts";
import { type Json, isJsonArray, isJsonObject, ownField, setField } from "../json.ts";
import type { StructuralSchema } from "./structural-schema.ts";

/**
 * Returns a function that finds an item's counterpart in the old list. Only lists of type `map` can be correlated, by
 * their keys. The old list is indexed once.
 */
export function correlatedItems(
  old: Json | undefined,
  list: StructuralSchema,
): (item: Json) => Json | undefined {
  if (old === undefined || !isJsonArray(old) || list["x-kubernetes-list-type"] !== "map")
    return () => undefined;
  const byKey = new Map<string, Json>();
  for (const item of old) {
    const key = listMapKey(item, list);
    const text = key === undefined ? undefined : canonicalJson(key);
    if (text !== undefined && !byKey.has(text)) byKey.set(text, item);
  }
  return (item) => {
    const key = listMapKey(item, list);
    return key === undefined ? undefined : byKey.get(canonicalJson(key));
  };
}

/** Returns the key fields of a list-map item with defaults applied, or `undefined` if the item is not an object. */
export function listMapKey(item: Json, list: StructuralSchema): Record<string, Json> | undefined {
  if (!isJsonObject(item)) return undefined;
  const key: Record<string, Json> = {};
  for (const name of list["x-kubernetes-list-map-keys"] ?? []) {
    const value = ownField(item, name) ?? list.items?.properties?.[name]?.default;
    if (value !== undefined) setField(key, name, value);
  }
  return key;
}
