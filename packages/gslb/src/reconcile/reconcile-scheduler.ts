import type { Clock } from "@meridian/runtime";
import { namespaceOf } from "../tasks/namespace-of.ts";

/** A batch is published, as one update per zone, once it holds this many hosts. The event loop runs before the next. */
const batchHostsMax = 100;
/**
 * A batch also ends after this long, which matters when CPU is scarce. A peer query takes several event loop iterations
 * at both ends. If it timed out, the peer would count as unreachable, which causes even more reconciles.
 */
const batchMsMax = 10;
/** The limit during a garbage collection, unless a failover is waiting. Allocations prolong the pause that ends the collection. */
const collectingBatchMsMax = 2;
/**
 * A Gslb's planning cost grows with its hosts, and so does its number of triggers, because peers answer per host. This
 * delay limits a Gslb with 2,000 hosts to about one reconcile per second, which leaves time for other work.
 */
const throttleMsPerHost = 0.5;
/** The first hosts add no delay, so a typical Gslb follows every change immediately. */
export const unthrottledHosts = 20;
/** How many expedited Gslbs can wait. It is small because each is planned twice. */
const expeditedMax = 8;
/** The time that one pause may spend on them. Each counts as at least 1 ms. */
const expeditedMsMax = 30;

type SchedulerClock = Pick<Clock, "monotonicMs" | "sleep" | "garbageCollection">;

export interface ReconcileSchedulerOptions {
  readonly isQueueEmpty: () => boolean;
  readonly hasWaitingFailover: () => boolean;
  readonly enqueueAfter: (key: string, ms: number) => void;
  /** False for a deleted Gslb, which is never delayed. */
  readonly exists: (key: string) => boolean;
  /** How many of a Gslb's hosts are planned in its reconcile, as opposed to later slices. */
  readonly hostCount: (key: string) => number;
  /** Reconciles a Gslb without taking it from the queue. */
  readonly reconcileEarly: (key: string) => void;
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
  /** At most one key per namespace, oldest first. */
  readonly #expedited = new Map<string, string>();
  /** How much longer the current pause may spend on them. It is 0 during a batch. */
  #expeditedMsLeft = 0;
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
    if (this.#expedited.get(namespaceOf(key)) === key) this.#expedited.delete(namespaceOf(key));
    try {
      if (delayMs > 0 && exists(key)) enqueueAfter(key, delayMs);
      else reconcile();
    } finally {
      this.#batchHosts += Math.max(1, hostCount(key));
      this.#busyMs += this.#clock.monotonicMs() - startMs;
      const isOverdue = this.#isOverdue();
      const isFull = this.#batchHosts >= batchHostsMax || isOverdue;
      if (isFull || isQueueEmpty()) this.publishBatch();
      if (isOverdue || (isFull && !isQueueEmpty())) await this.#pause();
    }
  }

  /**
   * Reconciles a queued Gslb in the current or next pause between batches, if few others are expedited. Even the head of the
   * queue would wait for all other work that has yielded. The pause is not restarted, so the queue cannot starve.
   */
  expedite(key: string): void {
    if (this.#expedited.size >= expeditedMax || this.#expedited.has(namespaceOf(key))) return;
    this.#expedited.set(namespaceOf(key), key);
    // The caller may be applying a change that has more parts.
    if (this.#expedited.size === 1) queueMicrotask(() => this.#runExpedited());
  }

  #runExpedited(): void {
    const [key] = this.#expedited.values();
    if (key === undefined || this.#expeditedMsLeft <= 0) return;
    this.#expedited.delete(namespaceOf(key));
    const startMs = this.#clock.monotonicMs();
    try {
      if (this.#delayMs(key) <= 0) this.#options.reconcileEarly(key);
      this.publishBatch();
    } catch {
      // The Gslb is still queued, and the controller logs and retries that reconcile.
    }
    this.#expeditedMsLeft -= Math.max(1, this.#clock.monotonicMs() - startMs);
    // The zone is updated in a microtask too, so it does not wait for the next Gslb.
    queueMicrotask(() => this.#runExpedited());
  }

  #isOverdue(): boolean {
    if (this.#busyMs < collectingBatchMsMax) return false;
    if (this.#busyMs >= batchMsMax) return true;
    return this.#clock.garbageCollection?.() !== undefined && !this.#options.hasWaitingFailover();
  }

  async #pause(): Promise<void> {
    this.#busyMs = 0;
    this.#expeditedMsLeft = expeditedMsMax;
    this.#runExpedited();
    // Any queued Gslb may be failing over, so batches share the thread with a garbage collection instead of waiting for it.
    await this.#clock.sleep(this.#clock.garbageCollection?.() === undefined ? 0 : batchMsMax);
    this.#expeditedMsLeft = 0;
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
