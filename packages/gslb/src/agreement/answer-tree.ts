import { hash } from "node:crypto";
import { deepEqual } from "@meridian/kube";
import type { DigestNode } from "./digest-records.ts";
import { outcomeOf, staticAnswer, type HostAnswer } from "./host-answer.ts";

/** Two levels of 32 children give 1,024 leaves: about 10 hosts each at 10,000 hosts. */
export const leafDepth = 2;
const pathCharacters = Array.from({ length: 32 }, (_, digit) => digit.toString(32));

/** One host of a leaf. */
export interface TreeEntry {
  readonly host: string;
  readonly answer: HostAnswer;
}

/**
 * This cluster's answers in one zone, as a hash tree. A host's ID is a hash of its name, and the ID's first characters are
 * the path to its leaf. A node's digest is the XOR of a hash of each ID and outcome below it, so a change takes constant
 * time.
 */
export class AnswerTree {
  readonly #leaves = new Map<string, Map<string, TreeEntry>>();
  readonly #digests = new Map<string, number>();
  readonly #changed = new Set<string>();
  /** Saves hashing a wildcard for each ancestor of a name. */
  readonly #wildcards = new Set<string>();
  #size = 0;

  /** How many hosts it has, without the names of plain DNSEndpoints. */
  get size(): number {
    return this.#size;
  }

  get hasWildcards(): boolean {
    return this.#wildcards.size > 0;
  }

  has(host: string): boolean {
    if (host.startsWith("*.")) return this.#wildcards.has(host);
    const id = hostId(host);
    return this.entries(id.slice(0, leafDepth)).has(id);
  }

  /** Replaces a host's answer, or removes the host. */
  set(host: string, answer: HostAnswer | undefined): void {
    const id = hostId(host);
    const path = id.slice(0, leafDepth);
    const leaf = this.#leaves.get(path) ?? new Map<string, TreeEntry>();
    const before = leaf.get(id)?.answer;
    if (deepEqual(before, answer)) return;
    if (answer === undefined) leaf.delete(id);
    else leaf.set(id, { host, answer });
    this.#leaves.set(path, leaf);
    this.#size += Number(isBalanced(answer)) - Number(isBalanced(before));
    if (answer === undefined) this.#wildcards.delete(host);
    else if (host.startsWith("*.")) this.#wildcards.add(host);
    const change = entryDigest(id, before) ^ entryDigest(id, answer);
    for (let depth = 0; depth <= leafDepth; depth += 1) {
      const node = id.slice(0, depth);
      this.#digests.set(node, (this.digest(node) ^ change) >>> 0);
      this.#changed.add(node);
    }
  }

  /** 0 for a node without hosts. */
  digest(path: string): number {
    return this.#digests.get(path) ?? 0;
  }

  /** A leaf's hosts, by ID. */
  entries(path: string): ReadonlyMap<string, TreeEntry> {
    return this.#leaves.get(path) ?? new Map();
  }

  node(path: string): DigestNode {
    const children = childPaths(path).map((child) => [child.slice(-1), this.digest(child)] as const);
    return {
      digest: this.digest(path),
      children: new Map(children.filter(([, digest]) => digest !== 0)),
      answers: new Map([...this.entries(path)].map(([id, { answer }]) => [id, answer])),
    };
  }

  /** The paths of the nodes that have changed since the last call. */
  takeChanged(): readonly string[] {
    const paths = [...this.#changed];
    this.#changed.clear();
    return paths;
  }
}

export function childPaths(path: string): readonly string[] {
  return path.length >= leafDepth ? [] : pathCharacters.map((character) => path + character);
}

/** 60 bits of SHA-256 in base 32. Anyone can query the tree, so it must not list host names. */
export function hostId(name: string): string {
  return BigInt(`0x${sha256(name).slice(0, 15)}`)
    .toString(32)
    .padStart(12, "0");
}

function isBalanced(answer: HostAnswer | undefined): boolean {
  return answer !== undefined && answer.mode !== staticAnswer.mode;
}

function entryDigest(id: string, answer: HostAnswer | undefined): number {
  return answer === undefined ? 0 : Number.parseInt(sha256(`${id} ${outcomeOf(answer)}`).slice(0, 8), 16);
}

/** In hex. A `Hash` or `Buffer` for each of 10,000 hosts would lengthen the garbage collector's pauses. */
function sha256(text: string): string {
  return hash("sha256", text);
}
