import { canonicalJson } from "./canonical-json.ts";
import { type Json, isJsonObject, ownField } from "./json.ts";

export interface ElementOrder {
  /** The patch's `$setElementOrder`, or else its items. */
  readonly order: readonly Json[];
  /** The list before the merge. */
  readonly old: readonly Json[];
  readonly mergeKey: string | undefined;
}

/**
 * Orders a merged list. Items named in the patch follow the patch's order. Server-only items stay ahead of the patch
 * items that they preceded.
 *
 * For example, with `[a, x, b, y]` on the server and `[b, a]` in the patch, `b` comes first. Since `x` preceded `b`,
 * the result is `[x, b, a, y]`.
 */
export function orderElements(merged: readonly Json[], { order, old, mergeKey }: ElementOrder): Json[] {
  const wantedIndexes = firstIndexes(order, mergeKey);
  const oldIndexes = firstIndexes(old, mergeKey);
  const placed = merged.map((item) => {
    const key = elementKey(item, mergeKey);
    return { item, wanted: wantedIndexes.get(key) ?? -1, old: oldIndexes.get(key) ?? -1 };
  });
  const known = placed.filter(({ wanted }) => wanted >= 0).toSorted((a, b) => a.wanted - b.wanted);
  const serverOnly = placed.filter(({ wanted }) => wanted < 0).toSorted((a, b) => a.old - b.old);

  const result: Json[] = [];
  let at = 0;
  for (const next of known) {
    for (; at < serverOnly.length; at++) {
      const other = serverOnly[at]!;
      // A new item has no old position, so it goes ahead of the remaining server-only items.
      if (next.old < 0 || other.old > next.old) break;
      result.push(other.item);
    }
    result.push(next.item);
  }
  return [...result, ...serverOnly.slice(at).map(({ item }) => item)];
}

/** Returns the identity of a list item as a string: its merge key, or the item itself if the list has none. */
export function elementKey(item: Json, mergeKey: string | undefined): string {
  const key = mergeKey !== undefined && isJsonObject(item) ? ownField(item, mergeKey) : item;
  return key === undefined ? "" : canonicalJson(key);
}

function firstIndexes(items: readonly Json[], mergeKey: string | undefined): Map<string, number> {
  const indexes = new Map<string, number>();
  items.forEach((item, at) => {
    const key = elementKey(item, mergeKey);
    if (!indexes.has(key)) indexes.set(key, at);
  });
  return indexes;
}
