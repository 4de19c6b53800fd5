import { partitionPoint } from "@meridian/runtime/internal";
import { compareKeys } from "./key-order.ts";
import type { StoredRecord } from "./storage.ts";

/** The maximum number of entries per node. Copying a path stays cheap, and a million keys need only four levels. */
const nodeEntriesMax = 48;

interface Leaf {
  readonly kind: "leaf";
  readonly records: readonly StoredRecord[];
}

interface Branch {
  readonly kind: "branch";
  readonly children: readonly Node[];
  /** The smallest key under each child. */
  readonly firstKeys: readonly string[];
  /** The number of records in this subtree. */
  readonly size: number;
}

type Node = Leaf | Branch;

const emptyLeaf: Leaf = { kind: "leaf", records: [] };

/**
 * All records of one revision, ordered by key: an immutable B+ tree with counts.
 *
 * A change copies the path from the root to one leaf and shares all other nodes. A snapshot is therefore one root
 * pointer, and readers never wait for writers:
 *
 * ```text
 * old root ─┬─ [a b c]            new root = old.with(e') ─┬─ [a b c]   the same leaf
 *           └─ [d e f]                                     └─ [d e' f]  a new leaf
 * ```
 *
 * Keys are unique. A node is split when it is full and removed when it is empty. Nodes are never merged, because that
 * gains nothing with Kubernetes keys and only splits add depth.
 */
export class RecordTree {
  static readonly empty: RecordTree = new RecordTree(emptyLeaf);
  readonly #root: Node;

  private constructor(root: Node) {
    this.#root = root;
  }

  /** Builds a tree from records in strictly ascending key order. */
  static fromSorted(records: readonly StoredRecord[]): RecordTree {
    const fill = Math.ceil(nodeEntriesMax * 0.75);
    let level: Node[] = [];
    for (let i = 0; i < records.length; i += fill) {
      level.push({ kind: "leaf", records: records.slice(i, i + fill) });
    }
    while (level.length > 1) {
      const above: Node[] = [];
      for (let i = 0; i < level.length; i += fill) above.push(branch(level.slice(i, i + fill)));
      level = above;
    }
    return new RecordTree(level[0] ?? emptyLeaf);
  }

  get size(): number {
    return sizeOf(this.#root);
  }

  get(key: string): StoredRecord | undefined {
    let node = this.#root;
    while (node.kind === "branch") node = node.children[childFor(node, key)]!;
    const at = lowerBound(node.records, key);
    const found = node.records[at];
    return found !== undefined && found.key === key ? found : undefined;
  }

  /** Returns a tree with `record` added or replaced. */
  with(record: StoredRecord): RecordTree {
    const parts = put(this.#root, record);
    return new RecordTree(parts.length === 1 ? parts[0]! : branch(parts));
  }

  /** Returns a tree without `key`, or the same tree if the key is absent. */
  without(key: string): RecordTree {
    const root = remove(this.#root, key);
    if (root === this.#root) return this;
    return new RecordTree(collapsed(root ?? emptyLeaf));
  }

  /**
   * Counts the keys that satisfy `isBelow`, which must be true for a prefix of the sorted keys and false for the rest.
   */
  countBelow(isBelow: (key: string) => boolean): number {
    let node = this.#root;
    let count = 0;
    while (node.kind === "branch") {
      const at = Math.max(partitionPoint(node.firstKeys, isBelow) - 1, 0);
      for (let i = 0; i < at; i++) count += sizeOf(node.children[i]!);
      node = node.children[at]!;
    }
    let low = 0;
    let high = node.records.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (isBelow(node.records[middle]!.key)) low = middle + 1;
      else high = middle;
    }
    return count + low;
  }

  /** The records from position `start` up to, not including, `end`, in key order. */
  slice(start: number, end: number): StoredRecord[] {
    const out: StoredRecord[] = [];
    collect(this.#root, { start, end }, out);
    return out;
  }
}

function sizeOf(node: Node): number {
  return node.kind === "leaf" ? node.records.length : node.size;
}

function firstKey(node: Node): string {
  return node.kind === "leaf" ? node.records[0]!.key : node.firstKeys[0]!;
}

function branch(children: readonly Node[]): Branch {
  let size = 0;
  for (const child of children) size += sizeOf(child);
  return { kind: "branch", children, firstKeys: children.map(firstKey), size };
}

/** Replaces one child. This is the common case, so it adjusts the size instead of recounting. */
function withChild(node: Branch, at: number, child: Node): Branch {
  const children = node.children.slice();
  children[at] = child;
  const first = firstKey(child);
  let { firstKeys } = node;
  if (firstKeys[at] !== first) firstKeys = firstKeys.with(at, first);
  return {
    kind: "branch",
    children,
    firstKeys,
    size: node.size - sizeOf(node.children[at]!) + sizeOf(child),
  };
}

/** Returns the index of the child whose range contains the key. */
function childFor(node: Branch, key: string): number {
  let low = 1;
  let high = node.firstKeys.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareKeys(node.firstKeys[middle]!, key) <= 0) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}

function lowerBound(records: readonly StoredRecord[], key: string): number {
  let low = 0;
  let high = records.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareKeys(records[middle]!.key, key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Returns the updated node, or two nodes if it had to be split. */
function put(node: Node, record: StoredRecord): Node[] {
  if (node.kind === "leaf") {
    const at = lowerBound(node.records, record.key);
    const records = node.records.slice();
    if (records[at]?.key === record.key) records[at] = record;
    else records.splice(at, 0, record);
    if (records.length <= nodeEntriesMax) return [{ kind: "leaf", records }];
    const cut = cutAt(records.length, at);
    return [
      { kind: "leaf", records: records.slice(0, cut) },
      { kind: "leaf", records: records.slice(cut) },
    ];
  }
  const at = childFor(node, record.key);
  const parts = put(node.children[at]!, record);
  if (parts.length === 1) return [withChild(node, at, parts[0]!)];
  const children = node.children.slice();
  children.splice(at, 1, ...parts);
  if (children.length <= nodeEntriesMax) return [branch(children)];
  const cut = cutAt(children.length, at);
  return [branch(children.slice(0, cut)), branch(children.slice(cut))];
}

/** Splits in the middle, except on an append, so that ascending inserts leave full nodes. */
function cutAt(length: number, insertedAt: number): number {
  return insertedAt === length - 1 ? length - 1 : length >>> 1;
}

/** Returns the updated node, the same node if the key is absent, or `undefined` if the node is now empty. */
function remove(node: Node, key: string): Node | undefined {
  if (node.kind === "leaf") {
    const at = lowerBound(node.records, key);
    if (node.records[at]?.key !== key) return node;
    if (node.records.length === 1) return undefined;
    return { kind: "leaf", records: node.records.toSpliced(at, 1) };
  }
  const at = childFor(node, key);
  const child = node.children[at]!;
  const left = remove(child, key);
  if (left === child) return node;
  if (left !== undefined) return withChild(node, at, left);
  return node.children.length === 1 ? undefined : branch(node.children.toSpliced(at, 1));
}

/** Removes single-child roots, so that the tree's depth shrinks as keys are deleted. */
function collapsed(root: Node): Node {
  let node = root;
  while (node.kind === "branch" && node.children.length === 1) node = node.children[0]!;
  return node;
}

function collect(node: Node, range: { start: number; end: number }, out: StoredRecord[]): void {
  if (node.kind === "leaf") {
    for (let i = Math.max(range.start, 0); i < Math.min(range.end, node.records.length); i++) {
      out.push(node.records[i]!);
    }
    return;
  }
  let offset = 0;
  for (const child of node.children) {
    const size = sizeOf(child);
    if (offset >= range.end) return;
    if (offset + size > range.start)
      collect(child, { start: range.start - offset, end: range.end - offset }, out);
    offset += size;
  }
}
