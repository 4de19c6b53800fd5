import { duplicate } from "../field-error.ts";
import { type Json, isJsonArray, isJsonObject, ownField } from "../json.ts";
import type { StatusCause } from "../status.ts";
import { deepEqual } from "../deep-equal.ts";
import { canonicalJson } from "../canonical-json.ts";
import { correlatedItems, listMapKey } from "./correlated-item.ts";
import { type SchemaNode, fieldNode } from "./schema-node.ts";
import type { ValueContext } from "./validate-value.ts";

/**
 * Reports duplicate items in lists of type `set` and duplicate keys in lists of type `map`. Unchanged lists are
 * skipped.
 */
export function validateLists(value: Json, node: SchemaNode, context: ValueContext): StatusCause[] {
  if (context.old !== undefined && deepEqual(value, context.old)) return [];
  if (isJsonArray(value)) {
    const itemNode = node.items;
    if (itemNode === undefined) return [];
    const correlated = correlatedItems(context.old, node.schema);
    return [
      ...findDuplicates(value, node, context.path),
      ...value.flatMap((item, index) =>
        validateLists(item, itemNode, {
          path: `${context.path}[${index}]`,
          old: correlated(item),
        }),
      ),
    ];
  }
  if (!isJsonObject(value)) return [];
  const old = context.old !== undefined && isJsonObject(context.old) ? context.old : {};
  return Object.keys(value).flatMap((name) => {
    const child = fieldNode(node, name);
    if (child === undefined) return [];
    const path = node.properties.has(name)
      ? context.path === ""
        ? name
        : `${context.path}.${name}`
      : `${context.path}[${name}]`;
    return validateLists(value[name] ?? null, child, { path, old: ownField(old, name) });
  });
}

function findDuplicates(items: readonly Json[], { schema }: SchemaNode, path: string): StatusCause[] {
  const listType = schema["x-kubernetes-list-type"];
  if (listType !== "set" && listType !== "map") return [];
  const seen = new Set<string>();
  const reported = new Set<string>();
  const causes: StatusCause[] = [];
  items.forEach((item, index) => {
    const identity = listType === "set" ? item : listMapKey(item, schema);
    if (identity === undefined) return;
    const text = canonicalJson(identity);
    if (seen.has(text) && !reported.has(text)) {
      reported.add(text);
      causes.push(duplicate(`${path}[${index}]`, identity));
    }
    seen.add(text);
  });
  return causes;
}
