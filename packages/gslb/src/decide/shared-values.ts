/** The total length of the keys at which the cache is emptied. This keeps its memory to about 1 MiB. */
const keyLengthMax = 128 * 1024;

/**
 * Lets hosts share one instance of equal values, such as decisions and peer views. Most hosts have one of a few, and a copy
 * for each would lengthen the garbage collector's pauses. Shared values must not be modified.
 */
export class SharedValues {
  readonly #values = new Map<string, unknown>();
  #keyLength = 0;

  /** Returns an earlier value with the same JSON, or else this one. JSON omits the contents of a Map or Set, and writes `Infinity` as `null`. */
  of<T extends object>(value: T): T {
    return this.#get(JSON.stringify(value), () => value);
  }

  /**
   * Returns the earlier result for inputs with the same JSON, or else computes it.
   *
   * @param name distinguishes this computation from others with equal inputs
   */
  computed<T extends object>(name: string, inputs: object, compute: () => T): T {
    return this.#get(name + JSON.stringify(inputs), compute);
  }

  #get<T>(key: string, compute: () => T): T {
    const known = this.#values.get(key);
    if (known !== undefined) return known as T;
    if (this.#keyLength > keyLengthMax) {
      this.#values.clear();
      this.#keyLength = 0;
    }
    const value = compute();
    this.#values.set(key, value);
    this.#keyLength += key.length;
    return value;
  }
}
