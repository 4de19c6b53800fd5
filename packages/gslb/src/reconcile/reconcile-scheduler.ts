import type { Clock } from "@meridian/runtime";

/** A batch is published, as one update per zone, once it holds this many hosts. The event loop then gets to run. */
const batchHostsMax = 100;
/**
 * A batch also ends after this long, which matters when CPU is scarce. A peer query takes several event loop iterations
 * at both ends. If it timed out, the peer would count as unreachable, which causes even more reconciles.
 */
const batchMsMax = 20;
/**
 * A Gslb's planning cost grows with its hosts, and so does its number of triggers, because peers answer per host. This
 * delay limits a Gslb with 2,000 hosts to about one reconcile per second, which leaves time for other work.
 */
const throttleMsPerHost = 0.5;
/** The first hosts add no delay, so a typical Gslb follows every change immediately. */
const unthrottledHosts = 20;

export interface ReconcileSchedulerOptions {
  readonly isQueueEmpty: () => boolean;
  readonly enqueueAfter: (key: string, ms: number) => void;
  /** False for a deleted Gslb, which is never delayed. */
  readonly exists: (key: string) => boolean;
  readonly hostCount: (key: string) => number;
  /** Called for each Gslb in a batch when the batch ends. */
  readonly publish: (key: string) => void;
}

/** Publishes reconciled Gslbs in batches and throttles large Gslbs, so that reconciles do not starve network I/O. */
export class ReconcileScheduler {
  readonly #clock: Pick<Clock, "monotonicMs" | "sleep">;
  readonly #options: ReconcileSchedulerOptions;
  /** Gslbs that have been reconciled but not yet published. */
  readonly #batch = new Set<string>();
  #batchHosts = 0;
  #batchDeadlineMs = 0;
  /** Earliest next reconcile per Gslb, in monotonic milliseconds. Has an entry for every Gslb that was reconciled. */
  readonly #notBeforeMs = new Map<string, number>();

  constructor(clock: Pick<Clock, "monotonicMs" | "sleep">, options: ReconcileSchedulerOptions) {
    this.#clock = clock;
    this.#options = options;
  }

  /**
   * Calls `reconcile`, or requeues the key if it is throttled. Then publishes the batch if it is full or the queue is
   * empty, even if `reconcile` threw. Yields to the event loop after a full batch.
   */
  async run(key: string, reconcile: () => void): Promise<void> {
    const { isQueueEmpty, enqueueAfter, exists, hostCount } = this.#options;
    if (this.#batchHosts === 0) this.#batchDeadlineMs = this.#clock.monotonicMs() + batchMsMax;
    const delayMs = this.#delayMs(key);
    try {
      if (delayMs > 0 && exists(key)) enqueueAfter(key, delayMs);
      else reconcile();
    } finally {
      this.#batchHosts += Math.max(1, hostCount(key));
      const isFull = this.#batchHosts >= batchHostsMax || this.#clock.monotonicMs() >= this.#batchDeadlineMs;
      if (isFull || isQueueEmpty()) this.publishBatch();
      if (isFull) await this.#clock.sleep(0);
    }
  }

  addToBatch(key: string): void {
    this.#batch.add(key);
  }

  /** Records a reconcile, and delays the Gslb's next one according to its size. */
  throttle(key: string, hostCount: number): void {
    const delayMs = Math.max(0, hostCount - unthrottledHosts) * throttleMsPerHost;
    this.#notBeforeMs.set(key, this.#clock.monotonicMs() + delayMs);
  }

  hasReconciled(key: string): boolean {
    return this.#notBeforeMs.has(key);
  }

  forget(key: string): void {
    this.#notBeforeMs.delete(key);
  }

  #delayMs(key: string): number {
    return (this.#notBeforeMs.get(key) ?? 0) - this.#clock.monotonicMs();
  }

  publishBatch(): void {
    for (const key of this.#batch) this.#options.publish(key);
    this.#batch.clear();
    this.#batchHosts = 0;
  }
}
