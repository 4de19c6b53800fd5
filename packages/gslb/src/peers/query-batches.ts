import type { Clock } from "@meridian/runtime";

/**
 * A batch grows with the time since the previous one, so that a busy event loop cannot starve the queries. That time includes
 * the previous batch's responses, so `perMs` must be well below the rate at which hosts are processed, or batches never shrink.
 */
const batchHosts = { min: 12, perMs: 0.5, max: 64 };
/** Queries allocate memory, which prolongs a garbage collection's final pause. They cannot wait for it, as a failover may depend on them. */
const pauseDuringCollectionMs = 40;
/** Hosts are paced by the records that they return beyond the usual number, or large responses would arrive faster than they are read. */
const pacing = { usualRecords: 8, msPerRecord: 0.1 };

/** With more queues than one peer has, the batches shrink, so that they take no longer together. */
const queuesPerPeer = 2;

/** The queues of all peers and zones that are between two batches. */
export type BusyQueues = Set<QueryBatches>;

/** Splits the queries for many hosts into batches, and lets other work run between them. */
export class QueryBatches {
  readonly #clock: Clock;
  readonly #onResume: () => void;
  readonly #busy: BusyQueues;
  #hostsLeft = batchHosts.min;
  /** The pause that the current batch needs for its large responses. */
  #pacingMs = 0;

  constructor(clock: Clock, onResume: () => void, busy: BusyQueues = new Set()) {
    this.#busy = busy;
    this.#clock = clock;
    this.#onResume = onResume;
  }

  get isPaused(): boolean {
    return this.#hostsLeft <= 0;
  }

  /**
   * Counts a host that is being queried. The last one of a batch starts the pause.
   *
   * @param expectedRecords the number of records per response. Each millisecond of pacing also counts as one host of the batch.
   */
  add(expectedRecords = 0): void {
    if (this.isPaused) return;
    const pacingMs = pacing.msPerRecord * Math.max(0, expectedRecords - pacing.usualRecords);
    this.#pacingMs += pacingMs;
    this.#hostsLeft -= (1 + pacingMs) * Math.max(1, (this.#busy.size + 1) / queuesPerPeer);
    if (!this.isPaused) return;
    this.#busy.add(this);
    const isCollecting = this.#clock.garbageCollection?.() !== undefined;
    const pauseMs = Math.max(this.#pacingMs, isCollecting ? pauseDuringCollectionMs : 0);
    this.#pacingMs = 0;
    const dueAtMs = this.#clock.monotonicMs() + pauseMs;
    this.#clock.after(pauseMs, () => {
      this.#busy.delete(this);
      const { min, perMs, max } = batchHosts;
      const waitedMs = this.#clock.monotonicMs() - dueAtMs;
      this.#hostsLeft = Math.min(Math.max(min, Math.floor(perMs * waitedMs)), max);
      this.#onResume();
    });
  }
}
