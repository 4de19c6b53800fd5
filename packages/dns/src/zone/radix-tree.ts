import { LookupName } from "../name/lookup-name.ts";
import type { Name } from "../name/name.ts";
import type { Arena } from "./arena.ts";
import { ClosestEncloser, isWildcardAt, nameLength } from "./closest-encloser.ts";
import { NodeTable } from "./node-table.ts";
import { header, node as nodeWord } from "./zone-layout.ts";
import type { ZoneView } from "./zone-view.ts";

export interface NodeStore {
  readonly view: () => ZoneView;
  /** Allocates a node that has only a name. */
  readonly create: (name: Name) => number;
  readonly discard: (node: number) => void;
}

/**
 * Links the nodes of a zone. Only the apex, owners, and names with several children have a node, so an owner costs at most
 * two, however many labels it has. The other empty non-terminals (RFC 8020) are implied by the node below them.
 *
 * The hash table has an entry for each node, and an edge entry for each that implies names. If `a.b.c.test` is the only
 * owner in the zone `test`, its parent is the apex, and its edge entry is under `c.test`.
 */
export class RadixTree {
  readonly table: NodeTable;
  readonly #arena: Arena;
  readonly #store: NodeStore;
  readonly #encloser = new ClosestEncloser();
  #lookup: LookupName;

  constructor(arena: Arena, store: NodeStore) {
    this.#arena = arena;
    this.#store = store;
    this.table = new NodeTable(arena);
    this.#lookup = new LookupName(arena.words[header.seed]!);
  }

  /** Fills the hash table anew, with the seed in the header. */
  rehash(nodes: Iterable<number>): void {
    this.#lookup = new LookupName(this.#arena.words[header.seed]!);
    this.table.clear();
    for (const node of nodes) {
      const { hashes } = this.#readName(node);
      this.table.insert(hashes[0]!, node);
      const implied = this.#impliedNames(node);
      if (implied > 0) this.table.insert(hashes[implied]!, node);
    }
  }

  /** Returns the node of a name in the zone, and adds it if there is none. */
  ensure(name: Name): number {
    this.#lookup.set(name);
    this.#encloser.find(this.#store.view(), this.#lookup);
    const { node, below, label } = this.#encloser;
    if (below === 0) return label === 0 ? node : this.#add(name, node);
    const branchName = name.slice(this.#lookup.starts[label]);
    this.#unlink(below);
    const branch = this.#add(branchName, node);
    this.#link(below, branch);
    return label === 0 ? branch : this.#add(name, branch);
  }

  /** Removes a node that has lost its content, and then its parent, unless they are still needed. */
  prune(node: number): void {
    const { words } = this.#arena;
    const parent = words[node + nodeWord.parent]!;
    if (parent === 0 || words[node + nodeWord.content] !== 0 || words[node + nodeWord.children]! > 1) return;
    const child = words[node + nodeWord.childrenXor]!;
    if (child !== 0) this.#unlink(child);
    this.table.remove(this.#unlink(node), node);
    this.#store.discard(node);
    if (child !== 0) this.#link(child, parent);
    else this.prune(parent);
  }

  #add(name: Name, parent: number): number {
    const node = this.#store.create(name);
    this.table.insert(this.#link(node, parent), node);
    return node;
  }

  /** @returns the hash of the node's name */
  #link(node: number, parent: number): number {
    this.#arena.words[node + nodeWord.parent] = parent;
    return this.#updateParent(node, 1);
  }

  /** @returns the hash of the node's name */
  #unlink(node: number): number {
    return this.#updateParent(node, -1);
  }

  #updateParent(node: number, step: 1 | -1): number {
    const { words } = this.#arena;
    const { octets, starts, hashes } = this.#readName(node);
    const parent = words[node + nodeWord.parent]!;
    const implied = this.#impliedNames(node);
    words[header.names]! += step * (1 + implied);
    words[parent + nodeWord.children]! += step;
    words[parent + nodeWord.childrenXor]! ^= node;
    if (isWildcardAt(octets, starts[implied]!)) words[parent + nodeWord.wildcard] = step > 0 ? node : 0;
    if (implied > 0) {
      words[header.edges]! += step;
      if (step > 0) this.table.insert(hashes[implied]!, node);
      else this.table.remove(hashes[implied]!, node);
    }
    return hashes[0]!;
  }

  /** The number of names between a node and its parent. Call `#readName` first. */
  #impliedNames(node: number): number {
    const { words } = this.#arena;
    const { starts, length } = this.#lookup;
    const parent = words[node + nodeWord.parent]!;
    return parent === 0 ? 0 : starts.indexOf(length - nameLength(words, parent)) - 1;
  }

  #readName(node: number): LookupName {
    const { octets, words } = this.#arena;
    const at = (node + nodeWord.name) * 4;
    this.#lookup.read(octets, at, at + nameLength(words, node));
    return this.#lookup;
  }
}
