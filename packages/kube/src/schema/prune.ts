import { childPath, itemPath } from "../field-error.ts";
import { isJsonArray, isJsonObject, setField } from "../json.ts";
import type { Json, JsonObject } from "../json.ts";
import { objectMetaSchema } from "./object-meta-schema.ts";
import { compileNode, fieldNode } from "./schema-node.ts";
import type { SchemaNode } from "./schema-node.ts";

/** Called with the path of each unknown field. */
export type UnknownFieldReport = (path: string) => void;

export interface PrunePlace {
  readonly node: SchemaNode;
  readonly path: string;
  /** Whether the value is an API object, for which `apiVersion`, `kind` and `metadata` are implicitly allowed. */
  readonly isResource: boolean;
  readonly report?: UnknownFieldReport;
}

const objectMetaNode: SchemaNode = compileNode(objectMetaSchema);

/**
 * Removes the fields that the schema does not declare. `x-kubernetes-preserve-unknown-fields` applies only to its own
 * node, so declared properties below it are still pruned. Returns the same reference if nothing is removed.
 */
export function prune(value: Json, place: PrunePlace): Json {
  if (isJsonArray(value)) return pruneItems(value, place);
  return isJsonObject(value) ? pruneFields(value, place) : value;
}

function pruneItems(items: readonly Json[], { node, path, report }: PrunePlace): Json {
  const itemNode = node.items;
  if (itemNode === undefined) return items;
  let copy: Json[] | undefined;
  items.forEach((item, index) => {
    const pruned = prune(item, placeBelow(itemNode, itemPath(path, index), report));
    if (pruned === item) return;
    copy ??= [...items];
    copy[index] = pruned;
  });
  return copy ?? items;
}

function pruneFields(object: JsonObject, place: PrunePlace): JsonObject {
  const { node, path, report } = place;
  const keepsAll = node.preservesUnknownFields || node.additional === "anything";
  const kept: Record<string, Json> = {};
  let changed = false;
  for (const name of Object.keys(object)) {
    const value = object[name] ?? null;
    const at = childPath(path, name);
    const fieldPlace = placeOfField(place, name, at);
    if (fieldPlace === undefined && !keepsAll && !(place.isResource && typeFields.has(name))) {
      report?.(at);
      changed = true;
      continue;
    }
    const pruned = fieldPlace === undefined ? value : prune(value, fieldPlace);
    changed ||= pruned !== value;
    setField(kept, name, pruned);
  }
  return changed ? kept : object;
}

const typeFields = new Set(["apiVersion", "kind"]);

function placeOfField(place: PrunePlace, name: string, path: string): PrunePlace | undefined {
  // Metadata is always pruned as ObjectMeta. A schema may restrict its values but not its fields.
  if (place.isResource && name === "metadata") return placeBelow(objectMetaNode, path, place.report);
  const node = fieldNode(place.node, name);
  return node === undefined ? undefined : placeBelow(node, path, place.report);
}

function placeBelow(node: SchemaNode, path: string, report: UnknownFieldReport | undefined): PrunePlace {
  return { node, path, isResource: node.embedsResource, ...(report === undefined ? {} : { report }) };
}
