import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import type { SharedAuthority } from "../server/shared-authority.ts";

/**
 * Frees discarded zones. V8 does not count shared memory, so a thread with little other garbage would keep any number of
 * them. A zone is freed once every thread that had it has collected it.
 */
export class GarbageCollector {
  readonly #releasedBytesMax: number;
  #zones: SharedAuthority["zones"] = [];
  #releasedBytes = 0;
  #collect: (() => void) | undefined;

  constructor(releasedBytesMax: number = 4 * 2 ** 20) {
    this.#releasedBytesMax = releasedBytesMax;
  }

  /** Releases the zones of the previous call that are no longer served. */
  setZones(zones: SharedAuthority["zones"]): void {
    const kept = new Set(zones.map(({ generation }) => generation));
    for (const { generation, memory } of this.#zones)
      if (!kept.has(generation)) this.release(memory.byteLength);
    this.#zones = zones;
  }

  release(bytes: number): void {
    this.#releasedBytes += bytes;
  }

  /** Runs a full collection in this thread if enough memory has been released since the last one. */
  collectIfDue(): void {
    if (this.#releasedBytes >= this.#releasedBytesMax) this.#run();
  }

  /** Frees all garbage before it returns. A collection frees buffers in the background, and the next one waits for that. */
  collect(): void {
    this.#run();
    this.#run();
  }

  #run(): void {
    this.#releasedBytes = 0;
    if (this.#collect === undefined) {
      setFlagsFromString("--expose-gc");
      this.#collect = runInNewContext("gc") as () => void;
    }
    this.#collect();
  }
}
