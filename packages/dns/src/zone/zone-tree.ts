import { countLabels, type Name } from "../name/name.ts";
import { Arena } from "./arena.ts";
import { nameLength } from "./closest-encloser.ts";
import { DenialIndex } from "./denial-index.ts";
import { RadixTree } from "./radix-tree.ts";
import { content, contentFlag, header, node as nodeWord, nodeFlag, set as setWord } from "./zone-layout.ts";
import { ZoneView } from "./zone-view.ts";

/** An owner's new content block from `ContentBuilder`, or `undefined` to remove the owner. */
export interface OwnerChange {
  /** A lowercase name in the zone. */
  readonly name: Name;
  /** A copy of the block. A single change may use the builder's buffer instead. */
  readonly words: Int32Array | undefined;
}

export interface TreeServer {
  /** Called when the zone has switched to another tree. */
  treeReplaced(): void;
}

/** Changes that become visible together. */
export interface ZoneChanges {
  readonly owners: readonly OwnerChange[];
  /** A content block with the SOA for negative responses. If omitted, only the current one's serial is updated. */
  readonly negativeSoa?: Int32Array | undefined;
  readonly serial: number;
}

/** The state that a snapshot needs to ignore later changes. */
export interface Pin {
  /** The newest node when the snapshot was taken. */
  readonly head: number;
  /** The original content block of each node that has changed since. */
  readonly before: Map<number, number>;
}

/**
 * The nodes of a zone, written by one thread.
 *
 * A change first reserves the memory it needs and stores its records, and is then published under a seqlock, which invalidates
 * concurrent reads. Freed memory can therefore be reused at once: a reader that still uses it discards its result.
 */
export class ZoneTree {
  readonly origin: Name;
  readonly apex: number;
  /** The authority whose seed the names are hashed with. */
  servedBy: TreeServer | undefined;
  readonly #arena: Arena;
  readonly #view: ZoneView;
  readonly #radix: RadixTree;
  readonly #nsec: DenialIndex;
  readonly #nsec3: DenialIndex;
  /** Head of the list of all nodes, newest first. */
  #head = 0;
  readonly #pins = new Set<Pin>();
  /** Blocks whose release waits for the last pin, as (index, size in words) pairs. */
  #pinned: number[] = [];
  #deadNodes: number[] = [];

  /** @param seed the hash seed of the authority that will serve the tree, to avoid rehashing */
  constructor(origin: Name, seed = 0) {
    this.origin = origin;
    this.#arena = new Arena(header.words);
    const { words, octets } = this.#arena;
    words[header.originLength] = origin.length;
    words[header.originLabels] = countLabels(origin);
    words[header.seed] = seed;
    octets.set(origin, header.origin * 4);
    this.#nsec = new DenialIndex(this.#arena, header.nsec);
    this.#nsec3 = new DenialIndex(this.#arena, header.nsec3);
    words[header.presigned] = 0;
    this.#view = new ZoneView(this.#arena.memory);
    this.#radix = new RadixTree(this.#arena, {
      view: () => this.view,
      create: (name) => this.#createNode(name),
      discard: (node) => this.#discardNode(node),
    });
    this.apex = this.#createNode(origin);
    words[header.apex] = this.apex;
    words[header.names] = 1;
    this.#radix.rehash([this.apex]);
  }

  get memory(): SharedArrayBuffer {
    return this.#arena.memory;
  }

  /** The writer thread's view, which is always current. */
  get view(): ZoneView {
    if (this.#view.octets.length !== this.#arena.octets.length) this.#view.refresh();
    return this.#view;
  }

  get names(): number {
    return this.#arena.words[header.names]!;
  }

  get usedOctets(): number {
    return this.#arena.usedOctets;
  }

  /** The part of `usedOctets` that is in freed blocks. */
  get freeOctets(): number {
    return this.#arena.freeOctets;
  }

  /** Whether a copy would save over `freeShare` of the memory, and enough bytes to be worth it. */
  isSparse(freeShare: number): boolean {
    const { freeOctets, usedOctets } = this.#arena;
    return freeOctets > Math.max(sparseBytesMin, usedOctets * freeShare);
  }

  /**
   * Builds a tree with the same owners, including the changes between its steps. Publish its negative SOA before it is served.
   */
  *copy(): Generator<void, ZoneTree, void> {
    const copy = new ZoneTree(this.origin, this.seed);
    const copyOwner = (node: number): void => {
      const name = this.view.nameOf(node);
      // A removed name may have come back as another node.
      const current = this.find(name);
      const at = current === 0 ? 0 : this.contentOf(current);
      copy.insert({ name, words: at === 0 ? undefined : this.view.words.subarray(at) });
    };
    const pin = this.pin();
    try {
      for (const { node } of this.pinnedContents(pin)) yield copyOwner(node);
      for (const node of pin.before.keys()) copyOwner(node);
      return copy;
    } finally {
      this.unpin(pin);
    }
  }

  /** Changes with every published change. */
  get generation(): number {
    return this.#arena.words[header.sequence]!;
  }

  set ready(ready: boolean) {
    Atomics.store(this.#arena.words, header.ready, Number(ready));
  }

  get ready(): boolean {
    return this.#arena.words[header.ready] !== 0;
  }

  /** Whether the apex has signatures. */
  get presigned(): boolean {
    return this.#arena.words[header.presigned] !== 0;
  }

  get seed(): number {
    return this.#arena.words[header.seed]!;
  }

  /** Rehashes all names with the seed that queries are hashed with. */
  reseed(seed: number): void {
    const arena = this.#arena;
    if (arena.words[header.seed] === seed) return;
    arena.words[header.seed] = seed;
    this.#radix.rehash(this.nodes());
  }

  /** Returns the node of a lowercase name, or 0. */
  find(name: Name): number {
    return this.view.findName(name);
  }

  contentOf(node: number): number {
    return this.#arena.words[node + nodeWord.content]!;
  }

  /** Whether an owner has exactly this content already. */
  has({ name, words }: OwnerChange): boolean {
    const node = this.find(name);
    const present = node === 0 ? 0 : this.contentOf(node);
    if (present === 0 || words === undefined) return present === 0 && words === undefined;
    const memory = this.#arena.words;
    const length = words[content.size]!;
    for (let index = 0; index < length; index++) if (memory[present + index] !== words[index]) return false;
    return true;
  }

  *nodes(): IterableIterator<number> {
    for (let at = this.#head; at !== 0; at = this.#arena.words[at + nodeWord.next]!)
      if ((this.#arena.words[at + nodeWord.info]! & nodeFlag.dead) === 0) yield at;
  }

  /** Applies changes atomically. @throws DnsError `TooLarge`, in which case nothing is changed */
  publish({ owners, negativeSoa, serial }: ZoneChanges): void {
    const arena = this.#arena;
    this.#reserve(owners, negativeSoa);
    const soa = negativeSoa === undefined ? 0 : this.#store(negativeSoa);
    const stored = owners.length === 1 ? 0 : owners.length;
    const blocks = new Int32Array(stored);
    for (let index = 0; index < stored; index++) blocks[index] = this.#store(owners[index]!.words);
    const only = stored === 0 && owners.length === 1 ? this.#store(owners[0]!.words) : 0;
    this.#whileLocked(() => {
      for (let index = 0; index < owners.length; index++)
        this.#put(owners[index]!.name, stored === 0 ? only : blocks[index]!);
      this.#nsec.apply();
      this.#nsec3.apply();
      if (soa !== 0) {
        const former = arena.words[header.negativeSoa]!;
        arena.words[header.negativeSoa] = soa + content.sets;
        if (former !== 0) this.#free(former - content.sets);
      }
      this.#writeSerial(serial);
    });
  }

  #whileLocked(change: () => void): void {
    const arena = this.#arena;
    const sequence = arena.words[header.sequence]!;
    // An atomic read-modify-write, so that the CPU cannot move the following writes before it.
    Atomics.add(arena.words, header.sequence, 1);
    try {
      change();
    } finally {
      // Readers wait for an even number.
      Atomics.store(arena.words, header.sequence, sequence + 2);
      Atomics.notify(arena.words, header.sequence);
    }
  }

  /**
   * Sets an owner's content without taking the seqlock, for trees that have no readers yet. `words` is copied.
   *
   * @throws DnsError `TooLarge`
   */
  insert(change: OwnerChange): void {
    this.#reserve([change], undefined);
    this.#put(change.name, this.#store(change.words));
  }

  get isPinned(): boolean {
    return this.#pins.size > 0;
  }

  /** Keeps the current content readable until `unpin`. */
  pin(): Pin {
    const pin: Pin = { head: this.#head, before: new Map() };
    this.#pins.add(pin);
    return pin;
  }

  unpin(pin: Pin): void {
    if (!this.#pins.delete(pin) || this.#pins.size > 0) return;
    for (let index = 0; index < this.#pinned.length; index += 2)
      this.#arena.free(this.#pinned[index]!, this.#pinned[index + 1]!);
    this.#pinned = [];
    for (const node of this.#deadNodes) this.#dropNode(node);
    this.#deadNodes = [];
  }

  /** Yields the nodes and content blocks as they were when the pin was taken. */
  *pinnedContents({
    head,
    before,
  }: Pin): IterableIterator<{ readonly node: number; readonly content: number }> {
    for (let at = head; at !== 0; at = this.#arena.words[at + nodeWord.next]!) {
      const found = before.get(at) ?? this.contentOf(at);
      if (found !== 0) yield { node: at, content: found };
    }
  }

  /** Reserves all the memory that a change needs, so that publishing cannot fail. */
  #reserve(owners: readonly OwnerChange[], negativeSoa: Int32Array | undefined): void {
    let words = negativeSoa?.length ?? 0;
    let blocks = 3;
    let [denials, hashedDenials] = [0, 0];
    const hashes: number[] = [];
    for (const { name, words: given } of owners) {
      if (given === undefined) continue;
      words += given[content.size]!;
      blocks++;
      if ((given[content.info]! & contentFlag.nsec) !== 0) denials++;
      if ((given[content.info]! & contentFlag.nsec3) !== 0) hashedDenials++;
      const lookup = this.view.lookupOf(name);
      const node = this.view.find(lookup, 0);
      // An earlier removal in the same change may prune a node that has no content.
      if (node !== 0 && this.contentOf(node) !== 0) continue;
      words += 2 * nodeWords(name.length);
      hashes.push(lookup.hashes[0]!);
    }
    // The table grows for the owners now, while readers do not wait. Each may also add a branch node and two edge entries.
    if (hashes.length > 0) this.#radix.table.reserve(hashes);
    words += this.#radix.table.growthWords(3 * hashes.length);
    if (negativeSoa !== undefined || denials + hashedDenials > 0)
      words += this.#nsec.wordsFor(denials) + this.#nsec3.wordsFor(hashedDenials);
    this.#arena.reserve(words, blocks + 2 * hashes.length);
  }

  #store(words: Int32Array | undefined): number {
    if (words === undefined) return 0;
    const arena = this.#arena;
    const length = words[content.size]!;
    const at = arena.allocate(length);
    const memory = arena.words;
    for (let index = 0; index < length; index++) memory[at + index] = words[index]!;
    return at;
  }

  /** Replaces an owner's content block. 0 removes it. */
  #put(name: Name, contentAt: number): void {
    const node = contentAt === 0 ? this.find(name) : this.#radix.ensure(name);
    if (node === 0) return;
    const { words } = this.#arena;
    const former = words[node + nodeWord.content]!;
    this.#remember(node, former);
    words[node + nodeWord.content] = contentAt;
    const info = words[node + nodeWord.info]!;
    const contentInfo = contentAt === 0 ? 0 : words[contentAt + content.info]!;
    const flags = breakFlags(contentInfo, node === this.apex);
    const wasBreak = (info & breakMask) !== 0;
    words[node + nodeWord.info] = (info & ~breakMask) | flags;
    const formerInfo = former === 0 ? 0 : words[former + content.info]!;
    if (node === this.apex) words[header.presigned] = Number((contentInfo & contentFlag.rrsig) !== 0);
    if (((formerInfo | contentInfo) & denialMask) !== 0) this.#index(node, formerInfo, contentInfo);
    words[header.breaks]! += Number(flags !== 0) - Number(wasBreak);
    if (former !== 0) this.#free(former);
    if (contentAt === 0) this.#radix.prune(node);
  }

  /** Updates the NSEC and NSEC3 indexes, given a node's content flags before and after a change. */
  #index(node: number, before: number, after: number): void {
    this.#updateIndex(this.#nsec, node, { before, after, flag: contentFlag.nsec });
    this.#updateIndex(this.#nsec3, node, { before, after, flag: contentFlag.nsec3 });
  }

  #updateIndex(
    index: DenialIndex,
    node: number,
    { before, after, flag }: { readonly before: number; readonly after: number; readonly flag: number },
  ): void {
    if (((before ^ after) & flag) === 0) return;
    if ((after & flag) === 0) index.remove(node);
    else index.add(node);
  }

  #createNode(name: Name): number {
    const at = this.#arena.allocate(nodeWords(name.length));
    const { words, octets } = this.#arena;
    for (let index = 0; index < nodeWord.name; index++) words[at + index] = 0;
    words[at + nodeWord.next] = this.#head;
    words[at + nodeWord.info] = name.length;
    for (let index = 0; index < name.length; index++) octets[(at + nodeWord.name) * 4 + index] = name[index]!;
    if (this.#head !== 0) words[this.#head + nodeWord.previous] = at;
    this.#head = at;
    return at;
  }

  #discardNode(at: number): void {
    const { words } = this.#arena;
    if (this.#pins.size === 0) return this.#dropNode(at);
    words[at + nodeWord.info]! |= nodeFlag.dead;
    this.#deadNodes.push(at);
  }

  #dropNode(at: number): void {
    const { words } = this.#arena;
    const next = words[at + nodeWord.next]!;
    const previous = words[at + nodeWord.previous]!;
    if (next !== 0) words[next + nodeWord.previous] = previous;
    if (previous !== 0) words[previous + nodeWord.next] = next;
    else this.#head = next;
    this.#arena.free(at, nodeWords(nameLength(words, at)));
  }

  #remember(node: number, former: number): void {
    for (const { before } of this.#pins) if (!before.has(node)) before.set(node, former);
  }

  #free(contentAt: number): void {
    const length = this.#arena.words[contentAt + content.size]!;
    if (this.#pins.size === 0) this.#arena.free(contentAt, length);
    else this.#pinned.push(contentAt, length);
  }

  /** The serial starts 20 octets before the end of an SOA (RFC 1035 §3.3.13), which is the first set at the apex. */
  #writeSerial(serial: number): void {
    const apexContent = this.contentOf(this.apex);
    if (apexContent === 0) return;
    for (const at of [apexContent + content.sets, this.#arena.words[header.negativeSoa]!]) {
      const { words, octets } = this.#arena;
      const end = (at + setWord.body) * 4 + (words[at + setWord.extent]! & 0xffff);
      for (let index = 0; index < 4; index++) octets[end - 20 + index] = serial >>> (24 - 8 * index);
    }
  }
}

function nodeWords(nameOctets: number): number {
  return nodeWord.name + ((nameOctets + 3) >>> 2);
}

const sparseBytesMin = 4 * 2 ** 20;
const denialMask = contentFlag.nsec | contentFlag.nsec3;
const breakMask = nodeFlag.cut | nodeFlag.dname | nodeFlag.hidden;

function breakFlags(info: number, isApex: boolean): number {
  if ((info & (contentFlag.nsec3 | contentFlag.visible)) === contentFlag.nsec3) return nodeFlag.hidden;
  const dname = (info & contentFlag.dname) !== 0 ? nodeFlag.dname : 0;
  return (info & contentFlag.cut) !== 0 && !isApex ? dname | nodeFlag.cut : dname;
}
