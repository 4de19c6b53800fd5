/** Maps index values to object keys. */
export class ObjectIndex<T> {
  readonly #valuesOf: (object: T) => Iterable<string>;
  readonly #keys = new Map<string, Set<string>>();
  /** The values indexed for each key, so that deletion need not call the index function again. */
  readonly #valuesByKey = new Map<string, readonly string[]>();

  constructor(valuesOf: (object: T) => Iterable<string>) {
    this.#valuesOf = valuesOf;
  }

  keys(value: string): ReadonlySet<string> {
    return this.#keys.get(value) ?? none;
  }

  /** Reindexes an object. If the index function throws, the object is left unindexed and the error propagates. */
  put(key: string, object: T): void {
    this.delete(key);
    const values = [...new Set(this.#valuesOf(object))];
    if (values.length === 0) return;
    this.#valuesByKey.set(key, values);
    for (const value of values) {
      const keys = this.#keys.get(value);
      if (keys === undefined) this.#keys.set(value, new Set([key]));
      else keys.add(key);
    }
  }

  delete(key: string): void {
    for (const value of this.#valuesByKey.get(key) ?? []) {
      const keys = this.#keys.get(value);
      keys?.delete(key);
      if (keys?.size === 0) this.#keys.delete(value);
    }
    this.#valuesByKey.delete(key);
  }
}

const none: ReadonlySet<string> = new Set();
