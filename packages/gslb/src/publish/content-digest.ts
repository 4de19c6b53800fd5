import { hash as digest } from "node:crypto";
import type { RecordSet } from "@meridian/dns";

/** An `observation` is metadata about the peers, which each replica collects by itself. */
export type OwnerKind = "host" | "metadata" | "observation";

/**
 * An incremental digest of record sets by owner name. Replacing one owner takes constant time, and the digest does not
 * depend on the order of changes.
 */
export class ContentDigest {
  readonly #sum = Buffer.alloc(32);
  readonly #localSum = Buffer.alloc(32);
  readonly #hostSum = Buffer.alloc(32);
  readonly #sumsOf: Readonly<Record<OwnerKind, readonly Buffer[]>> = {
    host: [this.#sum, this.#localSum, this.#hostSum],
    metadata: [this.#sum, this.#localSum],
    observation: [this.#sum],
  };
  readonly #owners = new Map<string, string>();

  /**
   * Replaces an owner's record sets. An empty list removes the owner. Its `kind` must not change.
   *
   * @returns whether the digest changed
   */
  set(owner: string, sets: readonly RecordSet[], kind: OwnerKind = "host"): boolean {
    const before = this.#owners.get(owner);
    const hash = sets.length === 0 ? undefined : hashOf(owner, sets);
    if (hash === before) return false;
    for (const each of [before, hash]) if (each !== undefined) this.#toggle(each, kind);
    if (hash === undefined) this.#owners.delete(owner);
    else this.#owners.set(owner, hash);
    return true;
  }

  /** In hexadecimal. */
  get text(): string {
    return this.#sum.toString("hex");
  }

  /** Like `text`, without the observations. */
  get localText(): string {
    return this.#localSum.toString("hex");
  }

  /** Like `text`, for the hosts alone. */
  get hostsText(): string {
    return this.#hostSum.toString("hex");
  }

  /** XOR both adds and removes a hash. */
  #toggle(hash: string, kind: OwnerKind): void {
    for (const sum of this.#sumsOf[kind])
      for (let index = 0; index < hash.length; index += 1) sum[index]! ^= hash.charCodeAt(index);
  }
}

/** One character per byte. A `Buffer` for each owner would lengthen the garbage collector's pauses. */
function hashOf(owner: string, sets: readonly RecordSet[]): string {
  const lines = sets.map((set) => `${set.type} ${set.ttl} ${[...set.data].sort().join(" ")}`).sort();
  return digest("sha256", [owner, ...lines].join("\n"), "binary");
}
