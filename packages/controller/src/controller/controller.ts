import { untilAborted, type Clock, type Logger } from "@meridian/runtime";
import { ControllerError } from "../controller-error.ts";
import { deadlineSignal } from "../deadline-signal.ts";
import type { EventRecorder } from "../events/event-recorder.ts";
import type { HandlerRegistration } from "../informer/informer-handler.ts";
import type { RetryOptions } from "../queue/retry-delays.ts";
import { WorkQueue, type AddOptions, type TakenKey, type WorkQueueMeter } from "../queue/work-queue.ts";
import { errorText, isTerminal } from "./reconcile-error.ts";
import { RunningReconciles, type RunningReconcile } from "./running-reconciles.ts";
import type { Source } from "./source.ts";

/** The result of a reconcile: nothing, or `requeueAfterMs` to reconcile the key again after that delay. */
export type ReconcileResult = void | { readonly requeueAfterMs?: number };

/**
 * Moves one object towards its desired state. It is level-triggered: it receives only the key and reads the current
 * state, so lost, merged or repeated events are harmless. The signal aborts on shutdown or at the deadline.
 */
export type Reconcile = (key: string, signal: AbortSignal) => Promise<ReconcileResult>;

/**
 * Options for a `Controller`. As in controller-runtime, retries use only per-key backoff (5 ms to 1000 s) unless
 * `retryRate` sets an overall limit.
 */
export interface ControllerOptions extends RetryOptions {
  /** Used in logs, metrics and Events. */
  readonly name: string;
  readonly reconcile: Reconcile;
  /** Event sources that enqueue keys. Default: none. */
  readonly sources?: readonly Source[];
  /** The number of workers. One key is never reconciled concurrently. Default 1. */
  readonly concurrency?: number;
  /** Timeout for the sources' caches to sync, in milliseconds. Default 120,000. */
  readonly syncMs?: number;
  /** Timeout for one reconcile, in milliseconds, after which its signal aborts. Default 600,000. */
  readonly deadlineMs?: number;
  /** Whether shutdown drops or drains queued keys. Default `drop`, since the next start enqueues every object again. */
  readonly onStop?: "drop" | "drain";
  /** How long shutdown waits for running reconciles, in milliseconds. Default 30,000. */
  readonly stopMs?: number;
  /** Records a Warning Event on the object when its reconcile fails. Requires a `watchObjects` source. */
  readonly events?: Pick<EventRecorder, "record">;
  readonly meter?: ControllerMeter | undefined;
}

/** A metrics provider for controllers, such as `ControllerMetrics`. */
export interface ControllerMeter {
  readonly queues: WorkQueueMeter;
  /** Called once per controller. The provider may read its properties at any time. */
  observe(controller: Pick<Controller, "name" | "concurrency" | "counts">): ControllerObserver;
}

/** Receives the metrics of one controller. */
export interface ControllerObserver {
  onReconcile(run: ReconcileRun): void;
}

/** The outcome of a reconcile. `thrown` means that it threw synchronously or rejected with a non-Error value. */
export interface ReconcileRun {
  readonly result: "success" | "requeue_after" | "error" | "terminal_error" | "timeout";
  readonly thrown: boolean;
  readonly ms: number;
}

/** A controller's reconcile totals and current queue sizes. */
export interface ControllerCounts {
  readonly succeeded: number;
  readonly failed: number;
  readonly running: number;
  readonly queued: number;
  readonly delayed: number;
  /** Reconciles that ignored their timeout and are still running. Included in `running`. */
  readonly stuck: number;
}

/** How long a reconcile may keep running after its signal aborts before it is abandoned. */
const graceMs = 5_000;

/**
 * Reconciles each key that its sources or `enqueue` add to its work queue. A failed reconcile is logged and retried
 * with exponential backoff (5 ms to 1000 s by default). One that returns `requeueAfterMs` runs again after that delay.
 *
 * A reconcile that throws synchronously, rejects without an error or hangs does not affect other keys. If it ignores
 * its aborted signal, its worker is freed but its key stays locked, so a key is never reconciled concurrently.
 */
export class Controller {
  readonly name: string;
  readonly concurrency: number;
  readonly sources: readonly Source[];
  readonly #clock: Pick<Clock, "monotonicMs" | "after" | "sleep">;
  readonly #log: Logger;
  readonly #options: ControllerOptions;
  readonly #queue: WorkQueue;
  readonly #observer: ControllerObserver | undefined;
  readonly #running: RunningReconciles;
  readonly #stuck = new Set<string>();
  #started = false;
  #hasSynced = false;
  /** Set when shutdown aborts the running reconciles. Their failures are then expected and not reported. */
  #ending: { readonly reason: unknown } | undefined;
  #succeeded = 0;
  #failed = 0;

  constructor(
    runtime: { readonly clock: Pick<Clock, "monotonicMs" | "after" | "sleep">; readonly log: Logger },
    options: ControllerOptions,
  ) {
    this.name = options.name;
    this.concurrency = Math.max(1, options.concurrency ?? 1);
    this.sources = options.sources ?? [];
    this.#clock = runtime.clock;
    this.#log = runtime.log.child({ controller: options.name });
    this.#options = options;
    const { name, firstRetryMs = 5, retryMsMax = 1_000_000, retryRate = "unlimited", meter } = options;
    this.#queue = new WorkQueue(runtime, {
      name,
      firstRetryMs,
      retryMsMax,
      retryRate,
      meter: meter?.queues,
    });
    this.#observer = meter?.observe(this);
    const { deadlineMs = 600_000 } = options;
    const onIgnored = (running: RunningReconcile): void => this.#abandon(running);
    this.#running = new RunningReconciles(runtime.clock, { deadlineMs, graceMs, onIgnored });
  }

  /** Enqueues a key. Repeated calls before its reconcile starts are deduplicated. */
  enqueue(key: string, options: AddOptions = {}): void {
    this.#queue.add(key, options);
  }

  /** Enqueues a key after `ms`. If the key is already scheduled, only the earlier time is kept. */
  enqueueAfter(key: string, ms: number, options: AddOptions = {}): void {
    this.#queue.addAfter(key, ms, options);
  }

  /** Whether a key waits for a worker. Delayed keys do not count. */
  isQueued(key: string): boolean {
    return this.#queue.isReady(key);
  }

  /** Resolves as soon as no key is queued or being reconciled. Delayed keys do not count. */
  idle(): Promise<void> {
    return this.#queue.idle();
  }

  /** Whether all sources have delivered their initial objects and the workers have started. */
  get hasSynced(): boolean {
    return this.#hasSynced;
  }

  get counts(): ControllerCounts {
    return {
      succeeded: this.#succeeded,
      failed: this.#failed,
      running: this.#queue.running,
      queued: this.#queue.length,
      delayed: this.#queue.delayed,
      stuck: this.#stuck.size,
    };
  }

  /**
   * Waits for the sources' caches to sync, then reconciles until the signal aborts. Resolves when the running
   * reconciles have ended. It does not start the informers, and can be called only once.
   *
   * @throws ControllerError `AlreadyRunning`; `DeadlineExceeded` if the caches do not sync within `syncMs` or
   * reconciles do not end within `stopMs`
   */
  async run(signal: AbortSignal): Promise<void> {
    if (this.#started)
      throw new ControllerError(
        "AlreadyRunning",
        `controller ${this.name} was already started and cannot run again; create a new one`,
      );
    this.#started = true;
    const registrations: HandlerRegistration[] = [];
    try {
      for (const source of this.sources) registrations.push(source.attach(this));
      await this.#sync(registrations, signal);
      this.#hasSynced = !signal.aborted;
      const workers = this.#hasSynced ? Array.from({ length: this.concurrency }, () => this.#work()) : [];
      await Promise.race([untilAborted(signal), Promise.all(workers)]);
      await this.#stop(signal);
    } finally {
      for (const registration of registrations) registration.remove();
      void this.#queue.shutDown({ drop: true });
      this.#running.close();
    }
  }

  async #sync(registrations: readonly HandlerRegistration[], signal: AbortSignal): Promise<void> {
    const { syncMs = 120_000 } = this.#options;
    using deadline = deadlineSignal(this.#clock, {
      signal,
      ms: syncMs,
      reason: () => {
        const behind = this.sources.filter((_, index) => registrations[index]?.hasSynced === false);
        const plurals = [...new Set(behind.map(({ informer }) => informer.type.plural))].join(", ");
        const message = `controller ${this.name} timed out after ${syncMs} ms waiting for the cache of ${plurals} to sync; check that the informer is running and has RBAC permission to list and watch`;
        return new ControllerError("DeadlineExceeded", message);
      },
    });
    await Promise.race([
      untilAborted(deadline.signal),
      Promise.all(registrations.map(({ synced }) => synced)),
    ]);
    if (deadline.signal.aborted && !signal.aborted) throw deadline.signal.reason;
  }

  /** Never rejects. */
  async #work(): Promise<void> {
    for (;;) {
      const taken = this.#queue.takeNow() ?? (await this.#queue.take());
      if (taken === undefined) return;
      await this.#run(taken);
    }
  }

  /** Runs one reconcile. Resolves when it ends or is abandoned. */
  #run(taken: TakenKey): Promise<void> {
    return new Promise((release, reject) => {
      const running = {
        taken,
        startedMs: this.#clock.monotonicMs(),
        stopping: new AbortController(),
        release,
      };
      if (this.#ending !== undefined) running.stopping.abort(this.#ending.reason);
      this.#running.begin(running);
      this.#reconcile(running).then(release, reject);
    });
  }

  /** Never rejects, so that a failure affects only its own key. */
  async #reconcile({ taken, startedMs, stopping }: RunningReconcile): Promise<void> {
    const { key, priority } = taken;
    let reconciling: Promise<ReconcileResult> | undefined;
    try {
      reconciling = this.#options.reconcile(key, stopping.signal);
      const result = await reconciling;
      if (this.#stuck.has(key)) return;
      this.#succeeded++;
      this.#queue.forget(key);
      const afterMs = result?.requeueAfterMs;
      if (afterMs !== undefined) this.#queue.addAfter(key, afterMs, { priority });
      const ms = this.#clock.monotonicMs() - startedMs;
      this.#notifyObserver({
        result: afterMs === undefined ? "success" : "requeue_after",
        thrown: false,
        ms,
      });
    } catch (error) {
      if (this.#stuck.has(key) || this.#ending !== undefined) return;
      const thrown = reconciling === undefined || !(error instanceof Error);
      this.#reportFailure(taken, { error, startedMs, thrown });
    } finally {
      this.#running.end(key);
      this.#stuck.delete(key);
      this.#queue.done(key);
    }
  }

  /** Frees the worker of a stuck reconcile. Its key stays locked. */
  #abandon({ taken, startedMs, stopping, release }: RunningReconcile): void {
    this.#stuck.add(taken.key);
    this.#reportFailure(taken, { error: stopping.signal.reason as unknown, startedMs, thrown: false });
    release();
  }

  /** Reports a failure and requeues the key with backoff, unless the error is terminal. */
  #reportFailure(
    { key, priority }: TakenKey,
    {
      error,
      startedMs,
      thrown,
    }: { readonly error: unknown; readonly startedMs: number; readonly thrown: boolean },
  ): void {
    this.#failed++;
    const isStuck = this.#stuck.has(key);
    const terminal = !isStuck && isTerminal(error);
    const about = {
      object: key,
      attempt: this.#queue.failures(key) + 1,
      error: error ?? "rejected without an error value",
    };
    if (terminal) {
      this.#queue.forget(key);
      this.#log.error("reconcile failed with a terminal error; not retrying", about);
    } else {
      const retryMs = this.#queue.addRateLimited(key, { priority });
      if (isStuck)
        this.#log.error("reconcile is still running after its timeout; releasing its worker", about);
      else this.#log.warn("reconcile failed", { ...about, retryMs });
    }
    const ms = this.#clock.monotonicMs() - startedMs;
    const result = terminal ? "terminal_error" : isDeadline(error) ? "timeout" : "error";
    this.#notifyObserver({ result, thrown, ms });
    this.#record(key, error);
  }

  /** A failing metrics provider must not affect the reconcile. */
  #notifyObserver(run: ReconcileRun): void {
    try {
      this.#observer?.onReconcile(run);
    } catch (error) {
      this.#log.warn("failed to record reconcile metrics", { error });
    }
  }

  /** Records a Warning Event on the object. A failure to do so is only logged. */
  #record(key: string, error: unknown): void {
    const { events } = this.#options;
    if (events === undefined) return;
    try {
      const source = this.sources.find((each) => each.objectOf !== undefined);
      const object = source?.objectOf?.(key);
      if (object === undefined) return;
      const message = `${this.name}: ${errorText(error)}`;
      events.record(object, { type: "Warning", reason: "ReconcileFailed", action: "Reconcile", message });
    } catch (failure) {
      this.#log.warn("failed to record an event for a reconcile error", { object: key, error: failure });
    }
  }

  async #stop({ reason }: AbortSignal): Promise<void> {
    const { stopMs = 30_000, onStop = "drop" } = this.#options;
    const drops = onStop === "drop";
    if (drops) this.#abort(reason);
    const ended = this.#queue.shutDown({ drop: drops });
    if (await this.#endsWithin(ended, stopMs)) return;
    if (!drops) {
      this.#abort(reason);
      void this.#queue.shutDown({ drop: true });
      if (await this.#endsWithin(ended, graceMs)) return;
    }
    const { keys } = this.#running;
    const message = `controller ${this.name}: ${keys.length} reconcile(s) still running ${stopMs} ms after shutdown began: ${keys.slice(0, 5).join(", ")}`;
    throw new ControllerError("DeadlineExceeded", message);
  }

  #abort(reason: unknown): void {
    this.#ending = { reason };
    this.#running.abort(reason);
  }

  async #endsWithin(ended: Promise<void>, ms: number): Promise<boolean> {
    let cancel = (): void => {};
    const late = new Promise<boolean>((resolve) => (cancel = this.#clock.after(ms, () => resolve(false))));
    try {
      return await Promise.race([ended.then(() => true), late]);
    } finally {
      cancel();
    }
  }
}

function isDeadline(error: unknown): boolean {
  return error instanceof ControllerError && error.code === "DeadlineExceeded";
}
