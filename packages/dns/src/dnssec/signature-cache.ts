import type { CanonicalSet } from "./canonical-set.ts";

export interface SignedSet {
  /** RRSIG RDATA, one per signing key. */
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

interface Entry {
  readonly content: Uint8Array;
  readonly signed: SignedSet;
}

const entryOverheadBytes = 400;

/**
 * A size-limited cache of signatures, keyed by RRset content. It has two generations, and a hit moves an entry to the
 * young one. When the young generation reaches half of the limit, it replaces the old one. A flood of one-off names
 * therefore does not evict frequently used entries.
 */
export class SignatureCache {
  readonly #bytesMax: number;
  #young = new Map<number, Entry>();
  #youngBytes = 0;
  #old = new Map<number, Entry>();
  #oldBytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Estimated size. Exceeds the limit by at most one entry. */
  get octets(): number {
    return this.#youngBytes + this.#oldBytes;
  }

  find(set: CanonicalSet, signer: object): SignedSet | undefined {
    const key = set.hash;
    const young = this.#young.get(key);
    if (young !== undefined) return matches(young, set, signer) ? young.signed : undefined;
    const old = this.#old.get(key);
    if (old === undefined || !matches(old, set, signer)) return undefined;
    this.#old.delete(key);
    this.#oldBytes -= sizeOf(old);
    this.#put(key, old);
    return old.signed;
  }

  /** Stores signatures, replacing any entry with the same hash. */
  store(set: CanonicalSet, signed: SignedSet): void {
    const before = this.#young.get(set.hash);
    if (before !== undefined) this.#youngBytes -= sizeOf(before);
    this.#put(set.hash, { content: set.copyContent(), signed });
  }

  #put(key: number, entry: Entry): void {
    this.#young.set(key, entry);
    this.#youngBytes += sizeOf(entry);
    if (this.#youngBytes * 2 < this.#bytesMax) return;
    this.#old = this.#young;
    this.#oldBytes = this.#youngBytes;
    this.#young = new Map();
    this.#youngBytes = 0;
  }
}

function sizeOf({ content, signed }: Entry): number {
  return content.length + signed.signatures.reduce((sum, octets) => sum + octets.length, entryOverheadBytes);
}

function matches({ content, signed }: Entry, set: CanonicalSet, signer: object): boolean {
  return signed.signer === signer && set.hasContent(content);
}
