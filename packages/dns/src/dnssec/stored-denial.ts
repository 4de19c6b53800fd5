import { typeNsec, typeNsec3, typeNsec3Param } from "../message/type-numbers.ts";
import { parentName, type Name } from "../name/name.ts";
import { predecessorIndex } from "../zone/denial-index.ts";
import { isHidden } from "../zone/zone-cuts.ts";
import { header } from "../zone/zone-layout.ts";
import type { ZoneView } from "../zone/zone-view.ts";
import { isOfChain, nsec3Owner, readNsec3Parameters, type Nsec3Parameters } from "./nsec3-hash.ts";

/** Limit on the records of another NSEC3 chain to skip. Two chains are interleaved while one replaces the other. */
const foreignNodesMax = 1_000;

/** Finds the NSEC or NSEC3 records that prove nonexistence in a presigned zone. Names must be in lower case. */
export class StoredDenial {
  readonly #view: ZoneView;

  constructor(view: ZoneView) {
    this.#view = view;
  }

  /** Returns the node of a name, or 0 if it has none or owns only NSEC3 records. */
  nodeOf(name: Name): number {
    const node = this.#view.findName(name);
    return isHidden(this.#view.words, node) ? 0 : node;
  }

  #exists(name: Name): boolean {
    const { exists, node } = this.#view.encloserOf(name);
    return exists && !isHidden(this.#view.words, node);
  }

  enclosureOf(name: Name): Enclosure | undefined {
    let closer = name;
    for (let at = parentName(name); at !== undefined; at = parentName(at)) {
      if (this.#exists(at)) return { encloser: at, closer };
      closer = at;
    }
    return undefined;
  }

  /** Returns the nodes that prove NODATA (RFC 4035 §3.1.3.1 and §3.1.3.4, RFC 5155 §7.2.3 to §7.2.5 and §7.2.7). */
  noData(name: Name): readonly number[] {
    const chain = this.#hashed();
    const exists = this.#exists(name);
    const enclosure = this.enclosureOf(name);
    if (chain === undefined) {
      if (exists || enclosure === undefined) return this.#owners(this.#covering(name));
      return this.#owners(this.#covering(name), this.#covering(wildcardOf(enclosure)));
    }
    if (exists) {
      const own = this.#matching(name, chain);
      return own === 0 ? this.#optedOut(name, chain) : [own];
    }
    if (enclosure === undefined) return [];
    return this.#owners(
      ...this.#closestEncloserProof(enclosure, chain),
      this.#matching(wildcardOf(enclosure), chain),
    );
  }

  /** Returns the nodes that prove that neither the name nor a wildcard exists (RFC 4035 §3.1.3.2, RFC 5155 §7.2.2). */
  noName(name: Name): readonly number[] {
    const chain = this.#hashed();
    if (chain === undefined) {
      const enclosure = this.enclosureOf(name);
      const wildcard = enclosure === undefined ? 0 : this.#covering(wildcardOf(enclosure));
      return this.#owners(this.#covering(name), wildcard);
    }
    const enclosure = this.#provable(name, chain);
    if (enclosure === undefined) return [];
    return this.#owners(
      ...this.#closestEncloserProof(enclosure, chain),
      this.#hashCovering(wildcardOf(enclosure), chain),
    );
  }

  /** Returns the nodes that prove that a wildcard answer has no closer match (RFC 4035 §3.1.3.3, RFC 5155 §7.2.6). */
  noCloser(name: Name): readonly number[] {
    const chain = this.#hashed();
    if (chain === undefined) return this.#owners(this.#covering(name));
    const enclosure = this.enclosureOf(name);
    return enclosure === undefined ? [] : this.#owners(this.#hashCovering(enclosure.closer, chain));
  }

  /** Returns the parameters of the complete NSEC3 chain that NSEC3PARAM announces, or `undefined` for NSEC. */
  #hashed(): Nsec3Parameters | undefined {
    const view = this.#view;
    const published = view.recordsOf(view.words[header.apex]!, typeNsec3Param);
    for (const rdata of published?.rdatas ?? []) {
      const parameters = rdata[1] === 0 ? readNsec3Parameters(rdata) : undefined;
      if (parameters !== undefined) return parameters;
    }
    return undefined;
  }

  /** A name without an NSEC3 record is in an Opt-Out span, so it gets the closest provable encloser proof. */
  #optedOut(name: Name, chain: Nsec3Parameters): readonly number[] {
    const enclosure = this.#provable(name, chain);
    if (enclosure === undefined) return [];
    return this.#owners(...this.#closestEncloserProof(enclosure, chain));
  }

  /** The NSEC3 records that match the closest encloser and cover the next closer name (RFC 5155 §7.2.1). */
  #closestEncloserProof({ encloser, closer }: Enclosure, chain: Nsec3Parameters): readonly number[] {
    return [this.#matching(encloser, chain), this.#hashCovering(closer, chain)];
  }

  /** Like `enclosureOf`, but for the closest provable encloser, which has an NSEC3 record (RFC 5155 §1.3). */
  #provable(name: Name, chain: Nsec3Parameters): Enclosure | undefined {
    let closer = name;
    for (let at = parentName(name); at !== undefined; at = parentName(at)) {
      if (this.#exists(at) && this.#matching(at, chain) !== 0) return { encloser: at, closer };
      closer = at;
    }
    return undefined;
  }

  /** Returns the node whose NSEC record matches or covers a name. */
  #covering(name: Name): number {
    return this.#nodeAt(header.nsec, predecessorIndex(this.#view, header.nsec, name));
  }

  #matching(name: Name, chain: Nsec3Parameters): number {
    const node = this.#view.findName(nsec3Owner(name, this.#view.origin, chain));
    return node !== 0 && this.#isLink(node, chain) ? node : 0;
  }

  #hashCovering(name: Name, chain: Nsec3Parameters): number {
    const view = this.#view;
    const count = view.words[header.nsec3Count]!;
    let place = predecessorIndex(view, header.nsec3, nsec3Owner(name, view.origin, chain));
    for (let steps = 0; steps < count && steps < foreignNodesMax; steps++) {
      const node = this.#nodeAt(header.nsec3, place);
      if (this.#isLink(node, chain)) return node;
      place = place === 0 ? count - 1 : place - 1;
    }
    return 0;
  }

  #isLink(node: number, chain: Nsec3Parameters): boolean {
    return this.#view.recordsOf(node, typeNsec3)?.rdatas.some((rdata) => isOfChain(rdata, chain)) ?? false;
  }

  #nodeAt(word: number, place: number): number {
    const { words } = this.#view;
    return place < 0 ? 0 : words[words[word]! + place]!;
  }

  #owners(...nodes: readonly number[]): readonly number[] {
    return nodes.filter((node, index) => node !== 0 && nodes.indexOf(node) === index);
  }

  get type(): number {
    return this.#hashed() === undefined ? typeNsec : typeNsec3;
  }
}

interface Enclosure {
  readonly encloser: Name;
  /** The next closer name: one label longer than the encloser, and at or above the queried name. */
  readonly closer: Name;
}

export function wildcardOf({ encloser }: Enclosure): Name {
  return Uint8Array.of(1, 0x2a, ...encloser);
}
