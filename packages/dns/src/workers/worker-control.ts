import type { ThreadCounters } from "../server/metrics.ts";

/** Shutdown modes of a worker: keep running, exit now, or exit after answering all queued datagrams. */
export const stopMode = { none: 0, now: 1, drained: 2 } as const;

/** Cumulative datagram counters of worker threads. */
export interface WorkerCounters extends ThreadCounters {
  /** Datagrams from port 0. */
  readonly unanswerable: number;
}

type BatchCounters = Pick<WorkerCounters, "received" | "answered" | "unsendable" | "unanswerable">;

const counterNames = [
  "received",
  "answered",
  "unsendable",
  "unanswerable",
  "deferred",
  "deferredLost",
] as const satisfies readonly (keyof WorkerCounters)[];

const word = { stopMode: 0, messages: 1, deferredPending: 2, progress: 3 } as const;
const controlBytes = 64;
/** Limit on one worker's messages waiting for the main thread. Further ones are dropped. */
const deferredPendingMax = 1_024;

/**
 * Shared-memory signals between the main thread and one worker. The worker checks them after each batch, which is
 * nearly free, and reads its message port only when a message has been announced.
 */
export class WorkerControl {
  readonly memory: SharedArrayBuffer;
  readonly #words: Int32Array;
  readonly #counters: Float64Array;
  #messagesSeen = 0;

  constructor(memory: SharedArrayBuffer = new SharedArrayBuffer(controlBytes + 8 * counterNames.length)) {
    this.memory = memory;
    this.#words = new Int32Array(memory, 0, controlBytes >>> 2);
    this.#counters = new Float64Array(memory, controlBytes);
  }

  get stopMode(): number {
    return Atomics.load(this.#words, word.stopMode);
  }

  end(mode: (typeof stopMode)["now" | "drained"]): void {
    Atomics.store(this.#words, word.stopMode, mode);
  }

  /** An idle worker calls it too, whenever its wait for datagrams times out. */
  markProgress(): void {
    this.#words[word.progress] = 1;
  }

  /** Whether the worker has made progress since the last call. */
  takeProgress(): boolean {
    return Atomics.exchange(this.#words, word.progress, 0) === 1;
  }

  announceMessage(): void {
    Atomics.add(this.#words, word.messages, 1);
  }

  hasNewMessages(): boolean {
    const posted = Atomics.load(this.#words, word.messages);
    if (posted === this.#messagesSeen) return false;
    this.#messagesSeen = posted;
    return true;
  }

  /** Reserves a place in the main thread's queue. Returns false if it is full. */
  reserveDeferred(): boolean {
    if (Atomics.load(this.#words, word.deferredPending) >= deferredPendingMax) return false;
    Atomics.add(this.#words, word.deferredPending, 1);
    return true;
  }

  releaseDeferred(): void {
    Atomics.sub(this.#words, word.deferredPending, 1);
  }

  /** Called after each batch, so it allocates nothing. In the order of `counterNames`. */
  setCounters(batch: BatchCounters, deferred: number, deferredLost: number): void {
    const counters = this.#counters;
    counters[0] = batch.received;
    counters[1] = batch.answered;
    counters[2] = batch.unsendable;
    counters[3] = batch.unanswerable;
    counters[4] = deferred;
    counters[5] = deferredLost;
  }

  get counters(): WorkerCounters {
    const [received = 0, answered = 0, unsendable = 0, unanswerable = 0, deferred = 0, deferredLost = 0] =
      this.#counters;
    return { received, answered, unsendable, unanswerable, deferred, deferredLost };
  }
}

export function sumCounters(all: readonly WorkerCounters[]): WorkerCounters {
  const sums = counterNames.map((name) => [name, all.reduce((sum, counters) => sum + counters[name], 0)]);
  return Object.fromEntries(sums);
}
