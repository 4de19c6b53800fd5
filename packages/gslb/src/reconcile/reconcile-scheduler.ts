import type { Clock } from "@meridian/runtime";
import { namespaceOf } from "../tasks/namespace-of.ts";

/** A batch is published, as one update per zone, once it holds this many hosts. The event loop runs before the next. */
const batchHostsMax = 100;
/**
 * A batch also ends after this long, which matters when CPU is scarce. A peer query takes several event loop iterations
 * at both ends. If it timed out, the peer would count as unreachable, which causes even more reconciles.
 */
const batchMsMax = 10;
/**
 * A Gslb's planning cost grows with its hosts, and so does its number of triggers, because peers answer per host. This
 * delay limits a Gslb with 2,000 hosts to about one reconcile per second, which leaves time for other work.
 */
const throttleMsPerHost = 0.5;
/** The first hosts add no delay, so a typical Gslb follows every change immediately. */
export const unthrottledHosts = 20;

type SchedulerClock = Pick<Clock, "monotonicMs" | "sleep" | "garbageCollection">;

export interface ReconcileSchedulerOptions {
  readonly isQueueEmpty: () => boolean;
  readonly enqueueAfter: (key: string, ms: number) => void;
  /** False for a deleted Gslb, which is never delayed. */
  readonly exists: (key: string) => boolean;
  /** How many of a Gslb's hosts are planned in its reconcile, as opposed to later slices. */
  readonly hostCount: (key: string) => number;
  /** Called for each Gslb in a batch when the batch ends. */
  readonly publish: (key: string) => void;
}

/** Publishes reconciled Gslbs in batches and throttles large Gslbs, so that reconciles do not starve network I/O. */
export class ReconcileScheduler {
  readonly #clock: SchedulerClock;
  readonly #options: ReconcileSchedulerOptions;
  /** Gslbs that have been reconciled but not yet published. */
  readonly #batch = new Set<string>();
  #batchHosts = 0;
  /** The time spent since the last pause. An empty queue does not reset it, because one read can deliver many events. */
  #busyMs = 0;
  /** Aborted to end the pause between two batches. */
  #pause: AbortController | undefined;
  /** The namespace whose reconcile filled the last full batch. */
  #busyNamespace: string | undefined;
  /** The Gslb for which a pause was ended, until it has been reconciled. */
  #urgent: string | undefined;
  /** Earliest next reconcile per Gslb, in monotonic milliseconds. Has an entry for every Gslb that was reconciled. */
  readonly #notBeforeMs = new Map<string, number>();

  constructor(clock: SchedulerClock, options: ReconcileSchedulerOptions) {
    this.#clock = clock;
    this.#options = options;
  }

  /**
   * Calls `reconcile`, or requeues the key if it is throttled. Then publishes the batch if it is full or the queue is
   * empty, even if `reconcile` threw. Yields to the event loop between full batches.
   */
  async run(key: string, reconcile: () => void): Promise<void> {
    const { isQueueEmpty, enqueueAfter, exists, hostCount } = this.#options;
    const startMs = this.#clock.monotonicMs();
    const delayMs = this.#delayMs(key);
    try {
      if (delayMs > 0 && exists(key)) enqueueAfter(key, delayMs);
      else reconcile();
    } finally {
      this.#batchHosts += Math.max(1, hostCount(key));
      this.#busyMs += this.#clock.monotonicMs() - startMs;
      const isOverdue = this.#busyMs >= batchMsMax;
      const isFull = this.#batchHosts >= batchHostsMax || isOverdue;
      const isUrgent = key === this.#urgent;
      if (isUrgent) this.#urgent = undefined;
      else if (isFull) this.#busyNamespace = namespaceOf(key);
      if (isFull || isUrgent || isQueueEmpty()) this.publishBatch();
      if (isOverdue || ((isFull || isUrgent) && !isQueueEmpty())) await this.#yieldToEventLoop();
    }
  }

  /**
   * Ends the pause between batches for a queued health change in another namespace, which would otherwise wait for all other
   * yielded work. The next batch ends with that Gslb, so that a stream of such changes cannot starve I/O.
   */
  endPauseFor(key: string): void {
    if (this.#pause === undefined || this.#urgent !== undefined || namespaceOf(key) === this.#busyNamespace)
      return;
    this.#urgent = key;
    // The default reason would capture a stack trace.
    this.#pause.abort("urgent");
  }

  async #yieldToEventLoop(): Promise<void> {
    this.#busyMs = 0;
    this.#pause = new AbortController();
    // Any queued Gslb may be failing over, so batches share the thread with a garbage collection instead of waiting for it.
    const pauseMs = this.#clock.garbageCollection?.() === undefined ? 0 : batchMsMax;
    await this.#clock.sleep(pauseMs, this.#pause.signal).catch(() => {});
    this.#pause = undefined;
  }

  addToBatch(key: string): void {
    this.#batch.add(key);
  }

  /** Publishes a Gslb without waiting for its batch. */
  publishNow(key: string): void {
    this.#batch.delete(key);
    this.#options.publish(key);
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
