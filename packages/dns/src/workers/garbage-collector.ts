import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

const releasedBytesMax = 4 * 2 ** 20;

/**
 * Frees discarded zones. V8 does not count shared memory, so a thread with little other garbage would keep any number of
 * them. A zone is freed once every thread that had it has collected it.
 */
export class GarbageCollector {
  #releasedBytes = 0;
  #collect: (() => void) | undefined;

  release(bytes: number): void {
    this.#releasedBytes += bytes;
  }

  /** Runs a full collection in this thread if enough memory has been released since the last one. */
  collectIfDue(): void {
    if (this.#releasedBytes < releasedBytesMax) return;
    this.#releasedBytes = 0;
    if (this.#collect === undefined) {
      setFlagsFromString("--expose-gc");
      this.#collect = runInNewContext("gc") as () => void;
    }
    this.#collect();
  }
}
