/** A cache that is emptied when the total size of its values would exceed a limit. */
export class SizedCache<K, V> {
  readonly #values = new Map<K, V>();
  readonly #sizeMax: number;
  #size = 0;

  constructor(sizeMax: number) {
    this.#sizeMax = sizeMax;
  }

  /** Returns the cached value, or creates it. A value that exceeds the limit stays until the next one is created. */
  get(key: K, size: number, create: () => V): V {
    return this.#values.getOrInsertComputed(key, () => {
      if (this.#size + size > this.#sizeMax) {
        this.#values.clear();
        this.#size = 0;
      }
      const value = create();
      this.#size += size;
      return value;
    });
  }

  values(): Iterable<V> {
    return this.#values.values();
  }
}
