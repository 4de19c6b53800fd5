import { LookupName } from "../name/lookup-name.ts";
import type { Name } from "../name/name.ts";
import { ReservedNameMatcher } from "../name/reserved-names.ts";
import { ClosestEncloser, nameLength } from "./closest-encloser.ts";
import { hasRecords, readSet, type SetMemory } from "./content-reader.ts";
import { content, header, node as nodeWord, segmentBits, set as setWord } from "./zone-layout.ts";
import type { ZoneSigner } from "./zone-signer.ts";

/** A segment is never full, so only a read that races with a write reaches this limit. */
const probesMax = 2 ** segmentBits;
/** Rotating sets are at least 2^rotationShift words apart, so each maps to its own counter. */
const rotationShift = 3;
/** The target of memory fences. Each thread has its own, to avoid contention. */
const barrier = new Int32Array(new SharedArrayBuffer(4));
/** Timeout of each wait for the writer, which the kernel may have descheduled. */
const publishWaitMs = 1;

/**
 * A reader's view of a zone's memory, in any thread.
 *
 * Reads are optimistic, under a seqlock: between `begin` and `isCurrent` any word may be overwritten, so a result is
 * valid only if the sequence is unchanged. For the same reason, every loop over the memory is bounded.
 */
export class ZoneView implements SetMemory {
  readonly memory: SharedArrayBuffer;
  readonly origin: Name;
  readonly originLabels: number;
  /** Length of the origin in wire format. */
  readonly originLength: number;
  octets: Uint8Array;
  words: Int32Array;
  /** Adds the stored signatures if the zone is presigned. */
  presigned: ZoneSigner | undefined;
  /** Set by the authority that serves the zone. */
  reserved: ReservedNameMatcher = new ReservedNameMatcher();
  #signer: ZoneSigner | undefined;
  #lookup: LookupName | undefined;
  #lookupSeed = 0;
  readonly #encloser = new ClosestEncloser();
  /** The next start record of each rotating set. Per thread, to avoid contention. */
  #rotations: Uint16Array = new Uint16Array();
  #sequence = 0;

  constructor(memory: SharedArrayBuffer) {
    this.memory = memory;
    this.octets = new Uint8Array();
    this.words = new Int32Array(memory, 0, header.words);
    this.refresh();
    const { words } = this;
    this.originLength = words[header.originLength]!;
    this.origin = this.octets.slice(header.origin * 4, header.origin * 4 + this.originLength);
    this.originLabels = words[header.originLabels]!;
  }

  /** Starts a read: waits until no change is being published, and refreshes the views if the memory has grown. */
  begin(): void {
    let sequence = Atomics.load(this.words, header.sequence);
    while ((sequence & 1) !== 0) {
      // The main thread is the writer, so it never waits here.
      Atomics.wait(this.words, header.sequence, sequence, publishWaitMs);
      sequence = Atomics.load(this.words, header.sequence);
    }
    this.#sequence = sequence;
    if (this.words[header.length] !== this.octets.length) this.refresh();
  }

  /** Whether the zone is unchanged since `begin`, so that everything read is consistent. */
  get isCurrent(): boolean {
    // A fence, for CPUs that could move the earlier reads after the load below.
    Atomics.store(barrier, 0, 0);
    return Atomics.load(this.words, header.sequence) === this.#sequence;
  }

  /** The zone's signer in this thread: the online signer if one is set, otherwise the presigned one. */
  get signer(): ZoneSigner | undefined {
    return this.#signer ?? (this.words[header.presigned] === 0 ? undefined : this.presigned);
  }

  set signer(signer: ZoneSigner | undefined) {
    this.#signer = signer;
    if (signer === undefined) return;
    signer.typesAt = (name) => this.typesAt(name);
    signer.recordsAt = (name, type) => this.recordsAt(name, type);
  }

  /** Returns the types at a name: `undefined` if it does not exist, `[]` for an empty non-terminal. */
  typesAt(name: Name): number[] | undefined {
    const { exists, exact: node } = this.encloserOf(name);
    if (node === 0) return exists ? [] : undefined;
    const { words } = this;
    const types: number[] = [];
    const contentAt = words[node + nodeWord.content]!;
    const count = contentAt === 0 ? 0 : words[contentAt + content.info]! & 0xffff;
    for (let index = 0, at = contentAt + content.sets; index < count; index++) {
      // Both audiences' types, or a resolver could deny one of them from a cached NSEC record (RFC 8198).
      if (hasRecords(words, at)) types.push(words[at + setWord.info]! & 0xffff);
      at += words[at + setWord.size]!;
    }
    return types;
  }

  /** Returns the RRset of a name and type in wire format. */
  recordsAt(
    name: Name,
    type: number,
  ): { readonly ttl: number; readonly rdatas: readonly Uint8Array[] } | undefined {
    const node = this.findName(name);
    return node === 0 ? undefined : this.recordsOf(node, type);
  }

  recordsOf(
    node: number,
    type: number,
  ): { readonly ttl: number; readonly rdatas: readonly Uint8Array[] } | undefined {
    const contentAt = this.words[node + nodeWord.content]!;
    const set = contentAt === 0 ? 0 : this.findSet(contentAt, type);
    return set === 0 ? undefined : readSet(this, set, this.origin);
  }

  get ready(): boolean {
    return this.words[header.ready] !== 0;
  }

  /** The node named by the suffix that starts at label `label`, or 0. */
  find(name: LookupName, label: number): number {
    return this.#probe(name, label, 0);
  }

  /** The child of `parent` that is below the suffix at `label`, or 0. The suffix must be one label longer than `parent`. */
  findEdge(name: LookupName, label: number, parent: number): number {
    return this.#probe(name, label, parent);
  }

  #probe(name: LookupName, label: number, parent: number): number {
    const start = name.starts[label]!;
    const hash = name.hashes[label]!;
    const { words } = this;
    const mask = words[header.mask]!;
    const table = words[words[header.table]! + ((hash >>> segmentBits) & words[header.directoryMask]!)]!;
    let slot = hash & mask;
    for (let probes = 0; probes < probesMax; probes++) {
      const at = table + 2 * slot;
      const found = words[at + 1]!;
      if (found === 0) return 0;
      if (words[at] === hash) {
        const isMatch =
          parent === 0
            ? this.isNamed(found, name, start)
            : words[found + nodeWord.parent] === parent && this.#isBelow(found, name, start);
        if (isMatch) return found;
      }
      slot = (slot + 1) & mask;
    }
    return 0;
  }

  /** Whether the node's name equals the suffix of `name` at offset `start`. */
  isNamed(node: number, name: LookupName, start: number): boolean {
    const { words } = this;
    const length = nameLength(words, node);
    if (name.length - start !== length) return false;
    if (start === 0) return isSameWords(words, node + nodeWord.name, name);
    return name.isSuffixAt(start, words, node + nodeWord.name);
  }

  /** Whether the node's name is at or below the suffix of `name` at offset `start`. */
  #isBelow(node: number, name: LookupName, start: number): boolean {
    const suffixLength = name.length - start;
    let at = (node + nodeWord.name) * 4;
    const suffixAt = at + nameLength(this.words, node) - suffixLength;
    while (at < suffixAt) at += this.octets[at]! + 1;
    return at === suffixAt && this.commonSuffixLength(node, name) >= suffixLength;
  }

  /** The number of equal octets at the end of both names, regardless of label boundaries. */
  commonSuffixLength(node: number, name: LookupName): number {
    const length = nameLength(this.words, node);
    const lastAt = (node + nodeWord.name) * 4 + length - 1;
    const countMax = Math.min(length, name.length);
    let count = 0;
    while (count < countMax && this.octets[lastAt - count] === name.octets[name.length - 1 - count]) count++;
    return count;
  }

  /** Whether a node's name is at or above a lookup name. */
  isAbove(node: number, name: LookupName): boolean {
    const start = name.length - nameLength(this.words, node);
    for (let label = 0; label <= name.labels; label++) {
      const labelStart = name.starts[label]!;
      if (labelStart === start) return this.isNamed(node, name, start);
      if (labelStart > start) return false;
    }
    return false;
  }

  /** Returns the set of a type in a content block, or 0. Empty sets are skipped. */
  findSet(contentAt: number, type: number): number {
    const { words } = this;
    const count = words[contentAt + content.info]! & 0xffff;
    let at = contentAt + content.sets;
    for (let index = 0; index < count; index++) {
      if ((words[at + setWord.info]! & 0xffff) === type && hasRecords(words, at)) return at;
      at += words[at + setWord.size]!;
    }
    return 0;
  }

  /** Returns the index of the record that this response starts with, and advances the set's rotation. */
  takeTurn(set: number, count: number): number {
    const index = set >>> rotationShift;
    if (index >= this.#rotations.length) this.#growRotations();
    const turn = this.#rotations[index]!;
    const taken = turn < count ? turn : 0;
    this.#rotations[index] = taken + 1;
    return taken;
  }

  /** A copy of a node's name. */
  nameOf(node: number): Name {
    const at = (node + nodeWord.name) * 4;
    return this.octets.slice(at, at + nameLength(this.words, node));
  }

  /** Returns the node of a lowercase name, or 0. */
  findName(name: Name): number {
    return this.find(this.lookupOf(name), 0);
  }

  /** Returns the closest encloser of a lowercase name, valid until the next call. */
  encloserOf(name: Name): ClosestEncloser {
    this.#encloser.find(this, this.lookupOf(name));
    return this.#encloser;
  }

  /** Hashes a name with the zone's seed. The result is valid until the next call. */
  lookupOf(name: Name): LookupName {
    const seed = this.words[header.seed]!;
    if (this.#lookup === undefined || this.#lookupSeed !== seed) this.#lookup = new LookupName(seed);
    this.#lookupSeed = seed;
    this.#lookup.set(name);
    return this.#lookup;
  }

  /** Recreates the views after the memory has grown. `begin` does this for readers. */
  refresh(): void {
    const octets = Atomics.load(this.words, header.length);
    this.octets = new Uint8Array(this.memory, 0, octets);
    this.words = new Int32Array(this.memory, 0, octets / 4);
  }

  #growRotations(): void {
    const grown = new Uint16Array((this.words.length >>> rotationShift) + 1);
    grown.set(this.#rotations);
    this.#rotations = grown;
  }
}

/** Whether the name at word `at`, which must have the same length, equals the lookup name. */
function isSameWords(words: Int32Array, at: number, { words: asked, length }: LookupName): boolean {
  const whole = length >>> 2;
  for (let index = 0; index < whole; index++) if (words[at + index] !== asked[index]) return false;
  const bits = (length & 3) << 3;
  return bits === 0 || ((words[at + whole]! ^ asked[whole]!) & ((1 << bits) - 1)) === 0;
}
