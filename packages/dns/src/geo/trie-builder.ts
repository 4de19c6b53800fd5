/** This many steps take a few milliseconds. */
export const stepsBetweenPauses: number = 20_000;
/** So do this many records of a database, or networks of a map. */
export const recordsBetweenPauses: number = 200;

/** Awaited every few milliseconds, and with the size of each large allocation before it happens. It may throw. */
export type Pause = (nextBytes?: number) => Promise<void>;

/** A node index, or `~leaf`. */
export type TrieReference = number;

/**
 * Builds binary tries over addresses. Nodes are immutable, so tries can share subtrees. Equal sibling leaves are
 * merged, which keeps every leaf as shallow as possible.
 */
export class TrieBuilder {
  #nodes: Int32Array;
  #count = 0;

  /** A high estimate saves memory: unused capacity is never paged in, but outgrown arrays wait for a collection. */
  constructor(expectedNodes = 0) {
    this.#nodes = new Int32Array(1024 + 2 * expectedNodes);
  }

  /** One pair of references per node. Unlike the result of `freeze`, it includes unreachable nodes. */
  get nodes(): Int32Array {
    return this.#nodes;
  }

  /** Creates a node, or returns the leaf if both children are the same leaf. */
  node(zero: TrieReference, one: TrieReference): TrieReference {
    if (zero === one && zero < 0) return zero;
    if (2 * this.#count === this.#nodes.length) {
      const larger = new Int32Array(2 * this.#nodes.length);
      larger.set(this.#nodes);
      this.#nodes = larger;
    }
    this.#nodes[2 * this.#count] = zero;
    this.#nodes[2 * this.#count + 1] = one;
    return this.#count++;
  }

  child(node: TrieReference, bit: number): TrieReference {
    return node < 0 ? node : this.#nodes[2 * node + bit]!;
  }

  /** Returns a trie in which the subtree at `network` is replaced by `part`. */
  with(
    root: TrieReference,
    network: { octets: Uint8Array; prefix: number },
    part: TrieReference,
  ): TrieReference {
    const siblings: TrieReference[] = [];
    let at = root;
    for (let depth = 0; depth < network.prefix; depth++) {
      const bit = bitAt(network.octets, depth);
      siblings.push(this.child(at, 1 - bit));
      at = this.child(at, bit);
    }
    let made = part;
    for (let depth = network.prefix - 1; depth >= 0; depth--) {
      const sibling = siblings[depth]!;
      made = bitAt(network.octets, depth) === 0 ? this.node(made, sibling) : this.node(sibling, made);
    }
    return made;
  }

  /** Merges two tries, combining their leaves with `join`. Where one has leaf 0, the other is unchanged. */
  async overlay(
    lowerRoot: TrieReference,
    upperRoot: TrieReference,
    { join, pause }: { readonly join: (lower: number, upper: number) => number; readonly pause: Pause },
  ): Promise<TrieReference> {
    // The last leaf that each node was merged with, and the result. A shared subtree can have exponentially many paths.
    const lastLeaf = new Int32Array(this.#count);
    const lastResult = new Int32Array(this.#count);
    let steps = 0;
    const merge = async (lower: TrieReference, upper: TrieReference): Promise<TrieReference> => {
      if (upper === ~0) return lower;
      if (lower === ~0) return upper;
      if (lower < 0 && upper < 0) return ~join(~lower, ~upper);
      if (upper < 0 && lastLeaf[lower] === upper) return lastResult[lower]!;
      if (++steps % stepsBetweenPauses === 0) await pause();
      const made = this.node(
        await merge(this.child(lower, 0), this.child(upper, 0)),
        await merge(this.child(lower, 1), this.child(upper, 1)),
      );
      if (upper < 0) [lastLeaf[lower], lastResult[lower]] = [upper, made];
      return made;
    };
    return merge(lowerRoot, upperRoot);
  }

  /**
   * Copies the reachable nodes into shared memory as Int32 pairs, mapping each leaf with `leafOf`.
   */
  async freeze(
    roots: readonly TrieReference[],
    { leafOf, pause }: { readonly leafOf: (leaf: number) => number; readonly pause: Pause },
  ): Promise<{ readonly trie: SharedArrayBuffer; readonly roots: readonly TrieReference[] }> {
    await pause(4 * this.#count);
    const mapped = new TrieBuilder(this.#count);
    const made = new Int32Array(this.#count).fill(absent);
    const mappedOf = (reference: TrieReference): TrieReference =>
      reference < 0 ? ~leafOf(~reference) : made[reference]!;
    let steps = 0;
    for (const root of roots) {
      const path = root < 0 ? [] : [root];
      while (path.length > 0) {
        const node = path[path.length - 1]!;
        const zero = this.#nodes[2 * node]!;
        const one = this.#nodes[2 * node + 1]!;
        const left = mappedOf(zero);
        const right = mappedOf(one);
        if (left === absent) path.push(zero);
        else if (right === absent) path.push(one);
        else {
          made[node] = mapped.node(left, right);
          path.pop();
        }
        if (++steps % stepsBetweenPauses === 0) await pause();
      }
    }
    await pause(8 * mapped.#count);
    const trie = new SharedArrayBuffer(8 * mapped.#count);
    new Int32Array(trie).set(mapped.#nodes.subarray(0, 2 * mapped.#count));
    return { trie, roots: roots.map(mappedOf) };
  }
}

/** Marks a node that has not been copied yet. */
const absent = 0x7fff_ffff;

function bitAt(octets: Uint8Array, index: number): 0 | 1 {
  return ((octets[index >>> 3]! >>> (7 - (index & 7))) & 1) as 0 | 1;
}
