import type { GeoState } from "./geo-state.ts";

export interface SubnetQuestion {
  readonly input: Uint8Array;
  /** Offset in `input` of the validated option data (RFC 7871 §6), or -1 if there is none. */
  readonly subnetAt: number;
  readonly subnetLength: number;
}

/**
 * The address used for geo selection: the client subnet if the query has one with a nonzero prefix length, otherwise
 * the source address. One instance is reused for all queries.
 */
export class GeoClient {
  readonly octets: Uint8Array = new Uint8Array(16);
  readonly at = 0;
  octetCount: 4 | 16 = 4;
  /** Whether the client subnet was used. If not, the response's scope prefix length is 0 (RFC 7871 §7.2.1). */
  bySubnet = false;
  #trusted: Int32Array | undefined;
  #roots: { readonly v4: number; readonly v6: number } = { v4: ~1, v6: ~1 };

  update({ trusted }: GeoState): void {
    this.#trusted = trusted && new Int32Array(trusted.trie);
    if (trusted !== undefined) this.#roots = trusted;
  }

  /** Uses the client subnet unless it is absent, has prefix length 0 (the client opted out), or is not trusted. */
  read(question: SubnetQuestion, from: { readonly octets: Uint8Array; readonly octetCount: 4 | 16 }): void {
    const { input, subnetAt, subnetLength } = question;
    this.bySubnet = subnetAt >= 0 && input[subnetAt + 2] !== 0 && this.#isTrusted(from);
    this.octetCount = this.bySubnet ? (input[subnetAt + 1] === 1 ? 4 : 16) : from.octetCount;
    const { octets, octetCount } = this;
    if (this.bySubnet) {
      const given = subnetLength - 4;
      for (let index = 0; index < octetCount; index++)
        octets[index] = index < given ? input[subnetAt + 4 + index]! : 0;
    } else {
      for (let index = 0; index < octetCount; index++) octets[index] = from.octets[index]!;
    }
  }

  #isTrusted({ octets, octetCount }: { readonly octets: Uint8Array; readonly octetCount: 4 | 16 }): boolean {
    const trie = this.#trusted;
    if (trie === undefined) return true;
    return isIn(trie, octetCount === 4 ? this.#roots.v4 : this.#roots.v6, octets);
  }
}

function isIn(trie: Int32Array, root: number, octets: Uint8Array): boolean {
  let reference = root;
  for (let depth = 0; reference >= 0; depth++)
    reference = trie[2 * reference + ((octets[depth >>> 3]! >>> (7 - (depth & 7))) & 1)]!;
  return reference === ~1;
}
