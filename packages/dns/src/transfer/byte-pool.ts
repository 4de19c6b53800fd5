const chunkBytes = 64 * 1024;

/** Packs many short byte strings into a few large buffers. A separate array costs about 100 bytes of overhead. */
export class BytePool {
  #chunk = new Uint8Array(0);
  #used = 0;

  /** Copies the bytes into the pool and returns a view that stays valid. */
  keep(octets: Uint8Array): Uint8Array {
    if (this.#used + octets.length > this.#chunk.length) {
      this.#chunk = new Uint8Array(Math.max(chunkBytes, octets.length));
      this.#used = 0;
    }
    const kept = this.#chunk.subarray(this.#used, this.#used + octets.length);
    kept.set(octets);
    this.#used += octets.length;
    return kept;
  }
}
