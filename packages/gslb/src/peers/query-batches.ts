import type { Clock } from "@meridian/runtime";

/** Each host takes two or three queries. */
const hostsPerBatch = 16;
/** Queries allocate memory, which prolongs a garbage collection's final pause. They cannot wait for it, as a failover may depend on them. */
const pauseDuringCollectionMs = 50;

/** Splits the queries for many hosts into batches, and lets other work run between them. */
export class QueryBatches {
  readonly #clock: Pick<Clock, "after" | "garbageCollection">;
  readonly #onResume: () => void;
  #hosts = 0;

  constructor(clock: Pick<Clock, "after" | "garbageCollection">, onResume: () => void) {
    this.#clock = clock;
    this.#onResume = onResume;
  }

  get isPaused(): boolean {
    return this.#hosts >= hostsPerBatch;
  }

  /** Counts a host that is being queried. The last one of a batch starts the pause. */
  add(): void {
    if (++this.#hosts !== hostsPerBatch) return;
    const isCollecting = this.#clock.garbageCollection?.() !== undefined;
    this.#clock.after(isCollecting ? pauseDuringCollectionMs : 0, () => {
      this.#hosts = 0;
      this.#onResume();
    });
  }
}
