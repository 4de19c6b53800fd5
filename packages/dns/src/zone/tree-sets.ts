import type { Name } from "../name/name.ts";
import { readContent } from "./content-reader.ts";
import type { RecordSet } from "./record-set.ts";
import { wireSetToText, type WireSet } from "./wire-set.ts";
import { content } from "./zone-layout.ts";
import type { ZoneTree } from "./zone-tree.ts";

/** Yields every RRset of a tree: the apex first, then the other owners in canonical order (RFC 4034 §6.1). */
export function* allRecordSets(tree: ZoneTree): IterableIterator<RecordSet> {
  const keyed: { readonly node: number; readonly key: string }[] = [];
  for (const node of tree.nodes())
    if (node !== tree.apex && tree.contentOf(node) !== 0)
      keyed.push({ node, key: canonicalKey(tree.view.nameOf(node)) });
  keyed.sort((left, right) => (left.key < right.key ? -1 : left.key > right.key ? 1 : 0));
  yield* recordSetsAt(tree, tree.apex);
  for (const { node } of keyed) yield* recordSetsAt(tree, node);
}

/** Returns the RRsets of a lowercase name, in normalized presentation format. */
export function recordSetsOf(tree: ZoneTree, name: Name): readonly RecordSet[] {
  const node = tree.find(name);
  return node === 0 ? [] : recordSetsAt(tree, node);
}

export function wireSetsOf(tree: ZoneTree, name: Name): readonly WireSet[] {
  const node = tree.find(name);
  return node === 0 ? [] : wireSetsAt(tree, node);
}

/** The size of a lowercase name's content block. */
export function storedBytesOf(tree: ZoneTree, name: Name): number {
  const node = tree.find(name);
  const at = node === 0 ? 0 : tree.contentOf(node);
  return at === 0 ? 0 : 4 * tree.view.words[at + content.size]!;
}

/** Decodes a content block that is not in a tree yet. */
export function wireSetsIn(words: Int32Array | undefined, origin: Name): readonly WireSet[] {
  if (words === undefined) return [];
  const octets = new Uint8Array(words.buffer, words.byteOffset, words.byteLength);
  return readContent({ words, octets }, 0, origin);
}

function recordSetsAt(tree: ZoneTree, node: number): readonly RecordSet[] {
  const name = tree.view.nameOf(node);
  return wireSetsAt(tree, node).map((set) => wireSetToText(name, set));
}

function wireSetsAt(tree: ZoneTree, node: number): readonly WireSet[] {
  const contentAt = tree.contentOf(node);
  return contentAt === 0 ? [] : readContent(tree.view, contentAt, tree.origin);
}

/** A key that sorts in canonical order: the labels in reverse, joined by a separator that sorts before any octet. */
function canonicalKey(name: Name): string {
  const labels: string[] = [];
  for (let at = 0; name[at] !== 0; at += name[at]! + 1) {
    labels.unshift(
      [...name.subarray(at + 1, at + 1 + name[at]!)].map((octet) => String.fromCharCode(octet + 1)).join(""),
    );
  }
  return labels.join("\0");
}
