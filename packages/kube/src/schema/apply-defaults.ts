import { type Json, type JsonObject, isJsonArray, isJsonObject, ownField, setField } from "../json.ts";
import { type SchemaNode, fieldNode } from "./schema-node.ts";

/**
 * Applies schema defaults recursively, including inside default values. A missing field is defaulted only if its parent
 * exists. A `null` in a non-nullable field is replaced by the default, or removed if there is none. Idempotent, and
 * returns the same reference if nothing changes.
 */
export function applyDefaults(value: Json, node: SchemaNode): Json {
  if (isJsonArray(value)) return defaultItems(value, node);
  return isJsonObject(value) ? defaultFields(value, node) : value;
}

function defaultItems(items: readonly Json[], node: SchemaNode): Json {
  const itemNode = node.items;
  if (itemNode === undefined) return items;
  let copy: Json[] | undefined;
  items.forEach((item, index) => {
    // A null item without a default is kept, because removing it would shift the other indexes.
    const present = item === null && isReplaceable(itemNode) ? defaultOf(itemNode) : item;
    const defaulted = applyDefaults(present ?? item, itemNode);
    if (defaulted === item) return;
    copy ??= [...items];
    copy[index] = defaulted;
  });
  return copy ?? items;
}

function defaultFields(object: JsonObject, node: SchemaNode): JsonObject {
  const result: Record<string, Json> = {};
  let changed = false;
  for (const name of Object.keys(object)) {
    const value = object[name] ?? null;
    const child = fieldNode(node, name);
    if (child === undefined) {
      setField(result, name, value);
      continue;
    }
    const present = value === null && isReplaceable(child) ? defaultOf(child) : value;
    if (present === undefined) {
      changed = true;
      continue;
    }
    const defaulted = applyDefaults(present, child);
    changed ||= defaulted !== value;
    setField(result, name, defaulted);
  }
  for (const [name, child] of node.properties) {
    if (ownField(object, name) !== undefined) continue;
    const value = defaultOf(child);
    if (value === undefined) continue;
    changed = true;
    setField(result, name, applyDefaults(value, child));
  }
  return changed ? result : object;
}

/**
 * Whether a `null` counts as missing. It is kept if the node is nullable, or is untyped and preserves unknown fields.
 */
const isReplaceable = ({ schema, preservesUnknownFields, intOrString }: SchemaNode): boolean =>
  schema.nullable !== true && (schema.type !== undefined || intOrString || !preservesUnknownFields);

const defaultOf = (node: SchemaNode): Json | undefined => node.schema.default;
