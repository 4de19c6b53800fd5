import type { LookupName } from "../name/lookup-name.ts";
import type { SetMemory } from "./content-reader.ts";
import { isHidden } from "./zone-cuts.ts";
import { header, node as nodeWord } from "./zone-layout.ts";

/** `ZoneView` implements and documents it. */
interface NodeReader extends SetMemory {
  find(name: LookupName, label: number): number;
  findEdge(name: LookupName, label: number, parent: number): number;
  commonSuffixLength(node: number, name: LookupName): number;
}

const asterisk = 0x2a;
export const noWildcard = -1;

/**
 * Finds the longest suffix of a name that exists in a zone (RFC 4592 §3.3.1). That can be an empty non-terminal without a
 * node: see `RadixTree`. The object is reused, so lookups do not allocate.
 */
export class ClosestEncloser {
  /** The label at which it starts. */
  label = 0;
  /** Its node, or the nearest node above it. 0 if the name is outside the zone. */
  node = 0;
  /** If it has no node, the nearest node below it. Otherwise 0. */
  below = 0;
  /** The offset, in the name of `below`, of the label before the encloser. */
  #childAt = 0;

  find(view: NodeReader, name: LookupName): void {
    let label = 0;
    let node = view.find(name, 0);
    while (node === 0 && label < name.labels) node = view.find(name, ++label);
    this.node = node;
    this.label = label;
    this.below = label === 0 || view.words[header.edges] === 0 ? 0 : view.findEdge(name, label - 1, node);
    if (this.below !== 0) this.#followEdge(view, name);
  }

  /** Moves up by one label if the encloser owns only NSEC3 records. */
  skipHidden({ words }: NodeReader, name: LookupName): void {
    const hidden = this.node;
    if (!isHidden(words, hidden)) return;
    this.node = words[hidden + nodeWord.parent]!;
    const length = name.length - name.starts[++this.label]!;
    if (length !== nameLength(words, this.node)) this.below = hidden;
    this.#childAt = 0;
  }

  /** Whether the name that was looked up exists, with or without a node. */
  get exists(): boolean {
    return this.label === 0 && this.node !== 0;
  }

  /** The node of the name that was looked up, or 0. */
  get exact(): number {
    return this.label === 0 && this.below === 0 ? this.node : 0;
  }

  /** The node of the wildcard directly below the encloser: 0 if it exists without a node, and `noWildcard` if it does not exist. */
  wildcard({ words, octets }: NodeReader): number {
    const { node, below } = this;
    if (below !== 0) {
      if (!isWildcardAt(octets, (below + nodeWord.name) * 4 + this.#childAt)) return noWildcard;
      return this.#childAt === 0 ? below : 0;
    }
    const child = words[node + nodeWord.wildcard]!;
    if (child === 0) return noWildcard;
    return nameLength(words, child) === nameLength(words, node) + 2 ? child : 0;
  }

  /** Finds the longest common suffix of the name and `below` that starts at a label of both. */
  #followEdge(view: NodeReader, name: LookupName): void {
    const { words, octets } = view;
    const start = (this.below + nodeWord.name) * 4;
    const length = nameLength(words, this.below);
    const commonLength = view.commonSuffixLength(this.below, name);
    let at = 0;
    let label = 0;
    while (at < length && label < name.labels) {
      const suffixLength = name.length - name.starts[label]!;
      if (suffixLength > commonLength || suffixLength > length - at) label++;
      else if (suffixLength === length - at) break;
      else {
        this.#childAt = at;
        at += octets[start + at]! + 1;
      }
    }
    this.label = label;
  }
}

export function isWildcardAt(octets: Uint8Array, labelAt: number): boolean {
  return octets[labelAt] === 1 && octets[labelAt + 1] === asterisk;
}

export function nameLength(words: Int32Array, node: number): number {
  return words[node + nodeWord.info]! & 0xff;
}
