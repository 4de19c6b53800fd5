import { queuedBytesMax } from "../commit-queue.ts";
import { StorageError } from "../storage.ts";

/** Enough for etcd to batch its syncs. More would only wait inside etcd, where a timeout leaves the outcome unknown. */
const inFlightMax = 128;

/** Limits the writes in flight. The others wait in order, up to a total size. */
export class WriteSlots {
  readonly #writes = new Set<Promise<unknown>>();
  readonly #waiting: (() => void)[] = [];
  #free = inFlightMax;
  #bytes = 0;

  /** @throws StorageError `Busy`. */
  async run<T>(bytes: number, write: () => Promise<T>): Promise<T> {
    if (this.#bytes + bytes > queuedBytesMax)
      throw new StorageError("Busy", `${this.#bytes} bytes are already queued for etcd; try again later`);
    const result = this.#acquire().then(write);
    this.#writes.add(result);
    this.#bytes += bytes;
    try {
      return await result;
    } finally {
      this.#writes.delete(result);
      this.#bytes -= bytes;
      const next = this.#waiting.shift();
      if (next === undefined) this.#free++;
      else next();
    }
  }

  /** Resolves when the writes that have started or are waiting have finished. */
  async drained(): Promise<void> {
    await Promise.allSettled(this.#writes);
  }

  async #acquire(): Promise<void> {
    if (this.#free > 0) this.#free--;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
  }
}
