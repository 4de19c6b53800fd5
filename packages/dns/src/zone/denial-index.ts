import type { Name } from "../name/name.ts";
import type { Arena } from "./arena.ts";
import { compareNames } from "./canonical-order.ts";
import { node as nodeWord } from "./zone-layout.ts";
import type { ZoneView } from "./zone-view.ts";

/** Up to this many removed nodes are searched for individually. More are filtered out in one pass. */
const individualRemovalsMax = 32;

/**
 * The nodes that own NSEC (or NSEC3) records, in canonical order in the zone's memory, so that a binary search finds
 * the record that covers a nonexistent name. Changes are batched until `apply`.
 */
export class DenialIndex {
  readonly #arena: Arena;
  /** Index of the header word that points to the list. The next word holds its length. */
  readonly #word: number;
  #capacity = 0;
  #added: number[] = [];
  readonly #removed = new Set<number>();

  constructor(arena: Arena, word: number) {
    this.#arena = arena;
    this.#word = word;
    arena.words[word] = 0;
    arena.words[word + 1] = 0;
  }

  /** The most words that `apply` would allocate after `more` further additions. */
  wordsFor(more: number): number {
    const total = this.#count + this.#added.length + more;
    return total > this.#capacity ? capacityFor(total) : 0;
  }

  add(node: number): void {
    this.#added.push(node);
  }

  /** The node's memory may be reused for another name before `apply`. */
  remove(node: number): void {
    const index = this.#added.indexOf(node);
    if (index >= 0) this.#added.splice(index, 1);
    else this.#removed.add(node);
  }

  /** Applies the batched changes. Call it inside the seqlock's write section if the zone has readers. */
  apply(): void {
    if (this.#removed.size > 0) this.#compact();
    if (this.#added.length > 0) this.#merge();
  }

  get #count(): number {
    return this.#arena.words[this.#word + 1]!;
  }

  /** Drops removed nodes. Matches them by index only, because their memory may already hold other names. */
  #compact(): void {
    const { words } = this.#arena;
    const start = words[this.#word]!;
    let end = start + this.#count;
    if (this.#removed.size <= individualRemovalsMax) {
      for (const node of this.#removed) {
        const index = words.subarray(start, end).indexOf(node);
        if (index >= 0) words.copyWithin(start + index, start + index + 1, end--);
      }
    } else {
      let to = start;
      for (let at = start; at < end; at++) if (!this.#removed.has(words[at]!)) words[to++] = words[at]!;
      end = to;
    }
    words[this.#word + 1] = end - start;
    this.#removed.clear();
  }

  #merge(): void {
    const arena = this.#arena;
    const added = this.#added;
    this.#added = [];
    const { octets } = arena;
    // Nodes mostly arrive in order, so the sort is fast.
    added.sort((left, right) => compareNames(octets, nameAt(left), octets, nameAt(right)));
    const count = this.#count;
    const total = count + added.length;
    if (total > this.#capacity) this.#grow(total);
    const { words } = arena;
    const start = words[this.#word]!;
    let end = start + count;
    for (let index = added.length - 1; index >= 0; index--) {
      const node = added[index]!;
      let low = start;
      for (let high = end; low < high;) {
        const middle = (low + high) >>> 1;
        if (compareNames(octets, nameAt(words[middle]!), octets, nameAt(node)) < 0) low = middle + 1;
        else high = middle;
      }
      words.copyWithin(low + index + 1, low, end);
      words[low + index] = node;
      end = low;
    }
    words[this.#word + 1] = total;
  }

  #grow(total: number): void {
    const arena = this.#arena;
    const capacity = capacityFor(total);
    const at = arena.allocate(capacity);
    const { words } = arena;
    const former = words[this.#word]!;
    words.copyWithin(at, former, former + this.#count);
    if (former !== 0) arena.free(former, this.#capacity);
    words[this.#word] = at;
    this.#capacity = capacity;
  }
}

/**
 * Returns the list index of the last name that sorts at or before the lowercase `name`. If there is none, the search
 * wraps around to the last name. Returns -1 for an empty list.
 */
export function predecessorIndex(view: ZoneView, word: number, name: Name): number {
  const { words, octets } = view;
  const start = words[word]!;
  const count = words[word + 1]!;
  let low = 0;
  for (let high = count; low < high;) {
    const middle = (low + high) >>> 1;
    if (compareNames(octets, nameAt(words[start + middle]!), name, 0) <= 0) low = middle + 1;
    else high = middle;
  }
  return low === 0 ? count - 1 : low - 1;
}

function nameAt(node: number): number {
  return (node + nodeWord.name) * 4;
}

function capacityFor(count: number): number {
  return count === 0 ? 0 : count + (count >>> 3) + 16;
}
