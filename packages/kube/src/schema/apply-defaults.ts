import { type Json, type JsonObject, isJsonArray, isJsonObject, ownField, setField } from "../json.ts";
import { type SchemaNode, fieldNode } from "./schema-node.ts";

/** How many characters of JSON the defaults may still add. Below zero, defaulting stops, and its result is incomplete. */
export interface Room {
  lengthLeft: number;
}

/**
 * Applies schema defaults recursively, including inside default values. A missing field is defaulted only if its parent
 * exists. A `null` in a non-nullable field is replaced by the default, or removed if there is none. Idempotent, and
 * returns the same reference if nothing changes.
 */
export function applyDefaults(value: Json, node: SchemaNode, room: Room): Json {
  if (room.lengthLeft < 0) return value;
  if (isJsonArray(value)) return defaultItems(value, node, room);
  return isJsonObject(value) ? defaultFields(value, node, room) : value;
}

function defaultItems(items: readonly Json[], node: SchemaNode, room: Room): Json {
  const itemNode = node.items;
  if (itemNode === undefined) return items;
  let copy: Json[] | undefined;
  items.forEach((item, index) => {
    // A null item without a default is kept, because removing it would shift the other indexes.
    const present = item === null && isReplaceable(itemNode) ? takeDefault(itemNode, room) : item;
    const defaulted = applyDefaults(present ?? item, itemNode, room);
    if (defaulted === item) return;
    copy ??= [...items];
    copy[index] = defaulted;
  });
  return copy ?? items;
}

function defaultFields(object: JsonObject, node: SchemaNode, room: Room): JsonObject {
  const result: Record<string, Json> = {};
  let changed = false;
  for (const name of Object.keys(object)) {
    const value = object[name] ?? null;
    const child = fieldNode(node, name);
    if (child === undefined) {
      setField(result, name, value);
      continue;
    }
    const present = value === null && isReplaceable(child) ? takeDefault(child, room) : value;
    if (present === undefined) {
      changed = true;
      continue;
    }
    const defaulted = applyDefaults(present, child, room);
    changed ||= defaulted !== value;
    setField(result, name, defaulted);
  }
  for (const [name, child] of node.defaulted) {
    if (ownField(object, name) !== undefined) continue;
    changed = true;
    room.lengthLeft -= name.length + '"":'.length;
    setField(result, name, applyDefaults(takeDefault(child, room)!, child, room));
  }
  return changed ? result : object;
}

/**
 * Whether a `null` counts as missing. It is kept if the node is nullable, or is untyped and preserves unknown fields.
 */
const isReplaceable = ({ schema, preservesUnknownFields, intOrString }: SchemaNode): boolean =>
  schema.nullable !== true && (schema.type !== undefined || intOrString || !preservesUnknownFields);

function takeDefault({ schema, defaultLength }: SchemaNode, room: Room): Json | undefined {
  room.lengthLeft -= defaultLength;
  return schema.default;
}
