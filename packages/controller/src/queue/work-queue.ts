import type { Clock } from "@meridian/runtime";
import { DelayedKeys } from "./delayed-keys.ts";
import { Fifo } from "./fifo.ts";
import { mergeAdds, type PendingAdd } from "./pending-add.ts";
import { ReadyKeys } from "./ready-keys.ts";
import { RetryDelays, type RetryOptions } from "./retry-delays.ts";

/** Options for a `WorkQueue`. As in client-go, `retryRate` defaults to 10 per second with a burst of 100. */
export interface WorkQueueOptions extends RetryOptions {
  /** The `name` label of the queue's metrics. Default: empty. */
  readonly name?: string;
  readonly meter?: WorkQueueMeter | undefined;
}

/** A metrics provider for work queues, such as `WorkQueueMetrics`. */
export interface WorkQueueMeter {
  /** Called once per queue. The provider may read its properties at any time. */
  observe(queue: Pick<WorkQueue, "name" | "depths" | "runningMs">): WorkQueueObserver;
}

/** Receives the metrics of one queue. */
export interface WorkQueueObserver {
  /** Called when a key is added that was not already pending. */
  onAdd(): void;
  /** Called when a worker takes a key, with the time since it became ready. */
  onTake(waitedMs: number): void;
  /** Called when a worker finishes a key, with the processing time. */
  onDone(workedMs: number): void;
  /** Called when a key is requeued after a failure. */
  onRetry(): void;
}

/** Options for adding a key. */
export interface AddOptions {
  /** Higher values go first. Default 0. */
  readonly priority?: number;
}

/** A key that a worker is processing. */
export interface TakenKey {
  readonly key: string;
  readonly priority: number;
}

interface Entry {
  pending: PendingAdd | undefined;
  /** When the key became ready, for the queue duration metric. */
  readySinceMs: number;
  /** When a worker took the key, or `undefined` if it is not being processed. */
  takenAtMs: number | undefined;
}

/**
 * A deduplicating, rate-limited priority queue of keys, like client-go's `workqueue`.
 *
 * Keys are served by priority, then round-robin across namespaces, then FIFO. Adding a pending key again keeps the
 * higher priority and the earlier time. A key added while it is being processed is requeued after `done`, so two
 * workers never process it at once. The queue's size is bounded by the number of distinct keys.
 */
export class WorkQueue {
  readonly name: string;
  readonly #clock: Pick<Clock, "monotonicMs" | "after" | "sleep">;
  readonly #observer: WorkQueueObserver | undefined;
  readonly #retries: RetryDelays;
  readonly #entries = new Map<string, Entry>();
  readonly #ready = new ReadyKeys();
  readonly #delayed: DelayedKeys;
  readonly #takers = new Fifo<(taken: TakenKey | undefined) => void>();
  /** The entries of keys that are being processed. */
  readonly #taken = new Set<Entry>();
  #idleWaiters: (() => void)[] = [];
  #shutDown = false;

  constructor(
    runtime: { readonly clock: Pick<Clock, "monotonicMs" | "after" | "sleep"> },
    options: WorkQueueOptions = {},
  ) {
    this.name = options.name ?? "";
    this.#clock = runtime.clock;
    this.#retries = new RetryDelays(runtime.clock, options);
    this.#delayed = new DelayedKeys(runtime.clock, (key) => this.#onDue(key));
    this.#observer = options.meter?.observe(this);
  }

  /** The number of keys that are ready for a worker. */
  get length(): number {
    return this.#ready.size;
  }

  /** The number of ready keys per priority. */
  get depths(): ReadonlyMap<number, number> {
    return this.#ready.depths();
  }

  /** The number of keys being processed. */
  get running(): number {
    return this.#taken.size;
  }

  /** The number of keys that are due later. */
  get delayed(): number {
    return this.#delayed.size;
  }

  /** Whether a key is ready for a worker. Delayed keys do not count. */
  isReady(key: string): boolean {
    return this.#ready.has(key);
  }

  /** How long each key in progress has been processed, in milliseconds. */
  runningMs(): readonly number[] {
    const nowMs = this.#clock.monotonicMs();
    return Array.from(this.#taken, ({ takenAtMs = nowMs }) => nowMs - takenAtMs);
  }

  /** Adds a key now. Does nothing after `shutDown`. */
  add(key: string, options: AddOptions = {}): void {
    this.#enqueue(key, { priority: options.priority ?? 0, readyAtMs: -Infinity });
  }

  /** Adds a key after `ms`, or immediately if `ms` is not positive. If it is already pending, the earlier time wins. */
  addAfter(key: string, ms: number, options: AddOptions = {}): void {
    const readyAtMs = ms > 0 ? this.#clock.monotonicMs() + ms : -Infinity;
    this.#enqueue(key, { priority: options.priority ?? 0, readyAtMs });
  }

  /** Requeues a failed key with exponential backoff, which `forget` resets. Returns the delay in milliseconds. */
  addRateLimited(key: string, options: AddOptions = {}): number {
    const waitMs = this.#retries.fail(key);
    this.#observer?.onRetry();
    this.addAfter(key, waitMs, options);
    return waitMs;
  }

  /** Resets a key's backoff. */
  forget(key: string): void {
    this.#retries.forget(key);
  }

  /** Failures of a key since it was last forgotten. */
  failures(key: string): number {
    return this.#retries.of(key);
  }

  /** Waits for the next key. Call `done` after processing it. Resolves with `undefined` once shut down and empty. */
  take(): Promise<TakenKey | undefined> {
    const next = this.takeNow();
    if (next !== undefined || this.#shutDown) return Promise.resolve(next);
    return new Promise((resolve) => this.#takers.push(resolve));
  }

  /** Like `take`, but returns `undefined` instead of waiting. */
  takeNow(): TakenKey | undefined {
    const next = this.#ready.take();
    const entry = next && this.#entries.get(next.key);
    if (next === undefined || entry === undefined) return undefined;
    const nowMs = this.#clock.monotonicMs();
    this.#observer?.onTake(nowMs - entry.readySinceMs);
    entry.pending = undefined;
    entry.takenAtMs = nowMs;
    this.#taken.add(entry);
    return next;
  }

  /** Marks a key as processed. It is requeued if it was added in the meantime. */
  done(key: string): void {
    const entry = this.#entries.get(key);
    if (entry?.takenAtMs === undefined) return;
    this.#observer?.onDone(this.#clock.monotonicMs() - entry.takenAtMs);
    entry.takenAtMs = undefined;
    this.#taken.delete(entry);
    if (entry.pending === undefined) this.#entries.delete(key);
    else this.#settle(key, entry);
    this.#checkIdle();
  }

  /** Resolves as soon as no key is ready or being processed. Delayed keys do not count. */
  idle(): Promise<void> {
    if (this.#ready.size + this.#taken.size === 0) return Promise.resolve();
    return new Promise((resolve) => this.#idleWaiters.push(resolve));
  }

  /**
   * Stops accepting keys and discards delayed ones. Ready keys are drained, or discarded with `drop`. Resolves when the
   * queue is idle. May be called more than once.
   */
  shutDown(options: { readonly drop?: boolean } = {}): Promise<void> {
    this.#shutDown = true;
    this.#delayed.clear();
    if (options.drop === true) this.#ready.clear();
    for (const [key, entry] of this.#entries) {
      if (this.#ready.has(key)) continue;
      if (entry.takenAtMs === undefined) this.#entries.delete(key);
      else if (options.drop === true || isLater(entry.pending, this.#clock.monotonicMs()))
        entry.pending = undefined;
    }
    for (let taker = this.#takers.shift(); taker !== undefined; taker = this.#takers.shift())
      taker(undefined);
    this.#checkIdle();
    return this.idle();
  }

  #enqueue(key: string, pending: PendingAdd): void {
    if (this.#shutDown) return;
    const present = this.#entries.get(key);
    const entry = present ?? { pending: undefined, readySinceMs: 0, takenAtMs: undefined };
    if (present === undefined) this.#entries.set(key, entry);
    const before = entry.pending;
    entry.pending = mergeAdds(before, pending);
    if (before === undefined) this.#observer?.onAdd();
    if (entry.pending !== before && entry.takenAtMs === undefined) this.#settle(key, entry);
  }

  /** Moves a key that is not being processed to the ready or the delayed set. */
  #settle(key: string, entry: Entry): void {
    const { pending } = entry;
    if (pending === undefined) return;
    const nowMs = this.#clock.monotonicMs();
    if (isLater(pending, nowMs)) {
      if (this.#shutDown) this.#entries.delete(key);
      else this.#delayed.set(key, pending.readyAtMs);
      return;
    }
    this.#delayed.delete(key);
    if (!this.#ready.has(key)) entry.readySinceMs = nowMs;
    this.#ready.put(key, pending.priority);
    const taker = this.#takers.shift();
    if (taker !== undefined) taker(this.takeNow());
  }

  #onDue(key: string): void {
    const entry = this.#entries.get(key);
    if (entry !== undefined) this.#settle(key, entry);
  }

  #checkIdle(): void {
    if (this.#ready.size + this.#taken.size > 0) return;
    const waiters = this.#idleWaiters;
    this.#idleWaiters = [];
    for (const resolve of waiters) resolve();
  }
}

function isLater(pending: PendingAdd | undefined, nowMs: number): boolean {
  return pending !== undefined && pending.readyAtMs > nowMs;
}
