import type { Name } from "../name/name.ts";
import { readContent, readSet } from "./content-reader.ts";
import type { RecordSet } from "./record-set.ts";
import { wireSetToText, type WireSet } from "./wire-set.ts";
import { content, set as setWord } from "./zone-layout.ts";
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

/** The header of an RRset in a tree. `read` decodes its records, and is valid until the tree changes. */
export interface StoredSet {
  readonly type: number;
  readonly ttl: number;
  readonly count: number;
  readonly bytes: number;
  read(): WireSet;
}

/** Lists the RRsets of a lowercase name without decoding their records. */
export function* storedSetsOf(tree: ZoneTree, name: Name): Generator<StoredSet> {
  const node = tree.find(name);
  const contentAt = node === 0 ? 0 : tree.contentOf(node);
  if (contentAt === 0) return;
  const { words } = tree.view;
  let next = contentAt + content.sets;
  for (let left = words[contentAt + content.info]! & 0xffff; left > 0; left--) {
    const at = next;
    next += words[at + setWord.size]!;
    yield {
      type: words[at + setWord.info]! & 0xffff,
      ttl: words[at + setWord.ttl]!,
      count: words[at + setWord.extent]! >>> 16,
      bytes: 4 * (next - at),
      read: () => readSet(tree.view, at, tree.origin),
    };
  }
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
