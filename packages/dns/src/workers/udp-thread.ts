import { Worker } from "node:worker_threads";
import { WorkerControl, type stopMode, type WorkerCounters } from "./worker-control.ts";
import type { FromWorker, ToWorker, WorkerStart } from "./worker-messages.ts";

export type DeferredMessage = Extract<FromWorker, { kind: "deferred" }>;

export class UdpThread {
  /** Resolves when the thread is ready to answer. Rejects if it exits before that. */
  readonly ready: Promise<void>;
  /** Resolves when the thread has exited, with its error if it failed. */
  readonly ended: Promise<Error | undefined>;
  hasEnded = false;
  readonly #worker: Worker;
  readonly #control: WorkerControl = new WorkerControl();

  constructor(start: Omit<WorkerStart, "control">, onDeferred: (message: DeferredMessage) => void) {
    const control = this.#control;
    const worker = new Worker(new URL("./udp-worker.js", import.meta.url), {
      workerData: { ...start, control: control.memory } satisfies WorkerStart,
      name: `dns udp ${start.slot}`,
    });
    this.#worker = worker;
    let failure: Error | undefined;
    this.ended = new Promise((resolve) => {
      worker.on("error", (error) => (failure = error));
      worker.on("exit", (code) => {
        this.hasEnded = true;
        resolve(
          failure ?? (code === 0 ? undefined : new Error(`the worker thread exited with code ${code}`)),
        );
      });
    });
    this.ready = new Promise((resolve, reject) => {
      worker.on("message", (message: FromWorker) => {
        if (message.kind === "ready") return resolve();
        control.releaseDeferred();
        onDeferred(message);
      });
      void this.ended.then((error) =>
        reject(error ?? new Error("the worker thread exited before it was ready")),
      );
    });
    // Avoid an unhandled rejection. Callers that do not await `ready` get the error from `ended`.
    this.ready.catch(() => {});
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
}
