import { Worker } from "node:worker_threads";
import type { Clock } from "@meridian/runtime";
import { WorkerControl, type stopMode, type WorkerCounters } from "./worker-control.ts";
import type { FromWorker, ToWorker, WorkerStart } from "./worker-messages.ts";

export type DeferredMessage = Extract<FromWorker, { kind: "deferred" }>;

/** A slice lasts a quarter as long as other work ran before it, within these limits, so that a busy event loop cannot starve it. */
const sliceMs = { min: 3, max: 20 };
/** A thread is stuck after this many checks without progress. Counting checks ignores a pause of the whole process. */
const progressChecks = { intervalMs: 2_000, missedMax: 5 };

export class UdpThread {
  /** Resolves when the thread is ready to answer. Rejects if it exits before that. */
  readonly ready: Promise<void>;
  /** Resolves when the thread has exited and its deferred messages are handled, with its error if it failed. */
  readonly ended: Promise<Error | undefined>;
  hasEnded = false;
  readonly #worker: Worker;
  readonly #control: WorkerControl = new WorkerControl();
  readonly #clock: Clock;
  /** The end of the queue of deferred messages. */
  #handled = Promise.resolve();
  #sliceEndMs = -Infinity;
  #failure: Error | undefined;
  #cancelProgressCheck: (() => void) | undefined;

  constructor(
    clock: Clock,
    start: Omit<WorkerStart, "control">,
    onDeferred: (message: DeferredMessage) => void,
  ) {
    this.#clock = clock;
    const control = this.#control;
    const worker = new Worker(new URL("./udp-worker.js", import.meta.url), {
      workerData: { ...start, control: control.memory } satisfies WorkerStart,
      name: `dns udp ${start.slot}`,
    });
    this.#worker = worker;
    this.ended = new Promise((resolve) => {
      worker.on("error", (error: Error) => (this.#failure = error));
      worker.on("exit", (code) => {
        this.hasEnded = true;
        this.#cancelProgressCheck?.();
        this.#failure ??= code === 0 ? undefined : new Error(`the worker thread exited with code ${code}`);
        // The last responses are sent in microtasks.
        this.#enqueue(() => void clock.after(0, () => resolve(this.#failure)));
      });
    });
    this.ready = new Promise((resolve, reject) => {
      worker.on("message", (message: FromWorker) => {
        if (message.kind === "ready") return resolve();
        this.#enqueue(() => {
          control.releaseDeferred();
          onDeferred(message);
        });
      });
      void this.ended.then((error) =>
        reject(error ?? new Error("the worker thread exited before it was ready")),
      );
    });
    // Callers that do not await `ready` get the error from `ended`.
    this.ready.then(
      () => this.#watchProgress(0),
      () => {},
    );
  }

  get counters(): WorkerCounters {
    return this.#control.counters;
  }

  post(message: ToWorker): void {
    this.#worker.postMessage(message);
    this.#control.announceMessage();
  }

  /** Asks the thread to exit, either after its current batch or after it has answered all queued datagrams. */
  end(mode: (typeof stopMode)["now" | "drained"]): void {
    this.#control.end(mode);
  }

  async terminate(): Promise<void> {
    await this.#worker.terminate();
  }

  /** Terminates a thread that is stuck, which no health check would notice. */
  #watchProgress(missed: number): void {
    if (this.hasEnded) return;
    const { intervalMs, missedMax } = progressChecks;
    if (missed === missedMax) {
      this.#failure = new Error(`the worker thread made no progress for ${(missed * intervalMs) / 1000} s`);
      return void this.terminate();
    }
    this.#cancelProgressCheck = this.#clock.after(intervalMs, () =>
      this.#watchProgress(this.#control.takeProgress() ? 0 : missed + 1),
    );
  }

  /** Node delivers 1,000 messages or more in one turn of the event loop, which would block all other work. */
  #enqueue(handle: () => void): void {
    this.#handled = this.#handled.then(async () => {
      const pausedAtMs = this.#clock.monotonicMs();
      if (pausedAtMs >= this.#sliceEndMs) {
        await this.#clock.sleep(0);
        const nowMs = this.#clock.monotonicMs();
        this.#sliceEndMs = nowMs + Math.min(Math.max(sliceMs.min, (nowMs - pausedAtMs) / 4), sliceMs.max);
      }
      handle();
    });
  }
}
