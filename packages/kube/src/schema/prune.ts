import { childPath, itemPath } from "../field-error.ts";
import { type Json, type JsonObject, isJsonArray, isJsonObject, setField } from "../json.ts";
import { objectMetaSchema } from "./object-meta-schema.ts";
import { type SchemaNode, compileNode, fieldNode } from "./schema-node.ts";

/** Called with the path of each unknown field. */
export type UnknownFieldReport = (path: string) => void;

export interface PruneContext {
  readonly node: SchemaNode;
  readonly path: string;
  /** Whether the value is an API object, for which `apiVersion`, `kind` and `metadata` are implicitly allowed. */
  readonly isResource: boolean;
  readonly report?: UnknownFieldReport | undefined;
}

const objectMetaNode: SchemaNode = compileNode(objectMetaSchema);

/**
 * Removes the fields that the schema does not declare. `x-kubernetes-preserve-unknown-fields` applies only to its own
 * node, so declared properties below it are still pruned. Returns the same reference if nothing is removed.
 */
export function prune(value: Json, context: PruneContext): Json {
  if (isJsonArray(value)) return pruneItems(value, context);
  return isJsonObject(value) ? pruneFields(value, context) : value;
}

function pruneItems(items: readonly Json[], { node, path, report }: PruneContext): Json {
  const itemNode = node.items;
  if (itemNode === undefined) return items;
  let copy: Json[] | undefined;
  items.forEach((item, index) => {
    const pruned = prune(item, childContext(itemNode, itemPath(path, index), report));
    if (pruned === item) return;
    copy ??= [...items];
    copy[index] = pruned;
  });
  return copy ?? items;
}

function pruneFields(object: JsonObject, context: PruneContext): JsonObject {
  const { node, path, report } = context;
  const keepsAll = node.preservesUnknownFields || node.additional === "anything";
  const kept: Record<string, Json> = {};
  let changed = false;
  for (const name of Object.keys(object)) {
    const value = object[name] ?? null;
    const at = childPath(path, name);
    const fieldContext = fieldContextOf(context, name, at);
    if (fieldContext === undefined && !keepsAll && !(context.isResource && typeFields.has(name))) {
      report?.(at);
      changed = true;
      continue;
    }
    const pruned = fieldContext === undefined ? value : prune(value, fieldContext);
    changed ||= pruned !== value;
    setField(kept, name, pruned);
  }
  return changed ? kept : object;
}

const typeFields = new Set(["apiVersion", "kind"]);

function fieldContextOf(context: PruneContext, name: string, path: string): PruneContext | undefined {
  // Metadata is always pruned as ObjectMeta. A schema may restrict its values but not its fields.
  if (context.isResource && name === "metadata") return childContext(objectMetaNode, path, context.report);
  const node = fieldNode(context.node, name);
  return node === undefined ? undefined : childContext(node, path, context.report);
}

function childContext(node: SchemaNode, path: string, report: UnknownFieldReport | undefined): PruneContext {
  return { node, path, isResource: node.embedsResource, report };
}
