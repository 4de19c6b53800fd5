import type { CanonicalSet } from "./canonical-set.ts";

export interface SignedSet {
  /** RRSIG RDATA, one per signing key. All have the same length. */
  readonly signatures: readonly Uint8Array[];
  /** When to re-sign, in seconds since the epoch: halfway to expiration. */
  readonly renewAt: number;
  readonly inception: number;
  /** When to stop serving the signatures: one TTL before expiration, because resolvers cache them for that long. */
  readonly staleAt: number;
  /** The signer that made the signatures. `epoch` identifies the keys that it used. */
  readonly signer: object;
  readonly epoch: number;
}

const mebibyte = 2 ** 20;

/** The size of one thread's signature caches in a process with this memory limit. */
export function signatureCacheBytes(memoryLimitBytes: number): number {
  return Math.min(16 * mebibyte, Math.max(mebibyte, Math.floor(memoryLimitBytes / 128)));
}

/**
 * A size-limited cache of signatures, keyed by RRset content. It has two generations, and a hit copies an entry to the
 * young one. When the young generation is full, it replaces the old one. A flood of one-off names therefore does not
 * evict frequently used entries.
 *
 * Entries are bytes in fixed buffers. As objects, evicted ones would grow the heap to several times the limit.
 */
export class SignatureCache {
  readonly #signerIds = new WeakMap<object, number>();
  #signerCount = 0;
  readonly #bytesMax: number;
  // They start without room, so that an unused cache takes no memory.
  #young = new Generation(0);
  #old = new Generation(0);

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** The size of the entries. */
  get octets(): number {
    return this.#young.usedBytes + this.#old.usedBytes;
  }

  /** The signatures in the result are valid until the next call to this cache. */
  find(set: CanonicalSet, signer: object): SignedSet | undefined {
    const signerId = this.#signerIds.get(signer);
    if (signerId === undefined) return undefined;
    const young = this.#young.find(set, signer, signerId);
    if (young !== undefined) return young;
    const old = this.#old.find(set, signer, signerId);
    if (old === undefined) return undefined;
    // Storing it may overwrite the old generation.
    const copy = { ...old, signatures: old.signatures.map((rdata) => rdata.slice()) };
    this.store(set, copy);
    return copy;
  }

  /** Stores signatures, replacing any entry with the same hash. */
  store(set: CanonicalSet, signed: SignedSet): void {
    const signerId = this.#signerIds.getOrInsertComputed(signed.signer, () => ++this.#signerCount);
    if (this.#young.add(set, signed, signerId)) return;
    const next = this.#old.usedBytes === 0 ? new Generation(this.#bytesMax / 2) : this.#old;
    next.clear();
    [this.#young, this.#old] = [next, this.#young];
    this.#young.add(set, signed, signerId);
  }
}

/** An entry starts with these 32-bit fields. The RRset's content and the signatures follow. */
const field = {
  hash: 0,
  signerId: 1,
  epoch: 2,
  inception: 3,
  renewAt: 4,
  staleAt: 5,
  contentBytes: 6,
  signatureCount: 7,
  signatureBytes: 8,
};
const fieldCount = 9;
/** An entry takes over 130 bytes, so the hash table stays less than half full. */
const bytesPerSlot = 64;
/** Clients choose the names, so they could make long runs of occupied slots. */
const probesMax = 16;

/** Entries in the order of their arrival, and a hash table with linear probing. */
class Generation {
  /** One more than the index of an entry in `#words`, or 0 for a free slot. */
  readonly #slots: Uint32Array;
  readonly #words: Uint32Array;
  readonly #bytes: Uint8Array;
  #usedWords = 0;

  constructor(bytesMax: number) {
    const totalWords = Math.floor(bytesMax / 4);
    this.#slots = new Uint32Array(Math.floor(bytesMax / bytesPerSlot) + 1);
    this.#words = new Uint32Array(Math.max(0, totalWords - this.#slots.length));
    this.#bytes = new Uint8Array(this.#words.buffer);
  }

  get usedBytes(): number {
    return 4 * this.#usedWords;
  }

  find(set: CanonicalSet, signer: object, signerId: number): SignedSet | undefined {
    const words = this.#words;
    const at = this.#slots[this.#slotOf(set)]! - 1;
    if (at < 0 || words[at + field.signerId] !== signerId) return undefined;
    let offset = 4 * (at + fieldCount);
    const next = (length: number): Uint8Array => this.#bytes.subarray(offset, (offset += length));
    if (!set.hasContent(next(words[at + field.contentBytes]!))) return undefined;
    const signatures: Uint8Array[] = [];
    while (signatures.length < words[at + field.signatureCount]!)
      signatures.push(next(words[at + field.signatureBytes]!));
    return {
      signatures,
      signer,
      epoch: words[at + field.epoch]!,
      inception: words[at + field.inception]!,
      renewAt: words[at + field.renewAt]!,
      staleAt: words[at + field.staleAt]!,
    };
  }

  /** @returns false if the entry does not fit */
  add(set: CanonicalSet, signed: SignedSet, signerId: number): boolean {
    const { signatures, epoch, inception, renewAt, staleAt } = signed;
    const content = set.copyContent();
    const signatureBytes = signatures[0]?.length ?? 0;
    const bytes = 4 * fieldCount + content.length + signatures.length * signatureBytes;
    const at = this.#usedWords;
    if (4 * at + bytes > this.#bytes.length) return false;
    // A time before 1970 would wrap around.
    const times = [inception, renewAt, staleAt].map((seconds) => Math.max(0, seconds));
    this.#words.set(
      [set.hash, signerId, epoch, ...times, content.length, signatures.length, signatureBytes],
      at,
    );
    let offset = 4 * (at + fieldCount);
    for (const part of [content, ...signatures]) {
      this.#bytes.set(part, offset);
      offset += part.length;
    }
    this.#slots[this.#slotOf(set)] = at + 1;
    this.#usedWords += Math.ceil(bytes / 4);
    return true;
  }

  clear(): void {
    this.#slots.fill(0);
    this.#usedWords = 0;
  }

  /** The slot of the entry with the set's hash, or else a free one, or else one to overwrite. */
  #slotOf(set: CanonicalSet): number {
    const slots = this.#slots;
    const hash = set.hash >>> 0;
    for (let probe = 0; probe < probesMax; probe++) {
      const slot = (hash + probe) % slots.length;
      if (slots[slot] === 0 || this.#words[slots[slot]! - 1 + field.hash] === hash) return slot;
    }
    return hash % slots.length;
  }
}
