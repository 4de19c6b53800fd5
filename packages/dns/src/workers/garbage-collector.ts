import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/**
 * Frees discarded zones. V8 does not count shared memory, so a thread with little other garbage would keep any number of
 * them. A zone is freed once every thread that had it has collected it.
 */
export class GarbageCollector {
  readonly #releasedBytesMax: number;
  #releasedBytes = 0;
  #collect: (() => void) | undefined;

  constructor(releasedBytesMax: number = 4 * 2 ** 20) {
    this.#releasedBytesMax = releasedBytesMax;
  }

  release(bytes: number): void {
    this.#releasedBytes += bytes;
  }

  /** Runs a full collection in this thread if enough memory has been released since the last one. */
  collectIfDue(): void {
    if (this.#releasedBytes >= this.#releasedBytesMax) this.collectOnce();
  }

  /** Frees all garbage before it returns. A collection frees buffers in the background, and the next one waits for that. */
  collect(): void {
    this.collectOnce();
    this.collectOnce();
  }

  /** Runs a full collection in this thread. */
  collectOnce(): void {
    this.#releasedBytes = 0;
    if (this.#collect === undefined) {
      setFlagsFromString("--expose-gc");
      this.#collect = runInNewContext("gc") as () => void;
    }
    this.#collect();
  }
}
