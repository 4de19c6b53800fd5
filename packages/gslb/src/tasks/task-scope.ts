import { setMaxListeners } from "node:events";
import type { Clock, Logger } from "@meridian/runtime";

const restartDelayMs = 5_000;

/**
 * Owns background tasks, so that no promise is left floating. `close` aborts all tasks and resolves when the last has
 * ended. A failure is logged once and does not affect other tasks.
 *
 * A child scope can be aborted separately. Closing the parent also waits for the child's tasks.
 */
export class TaskScope {
  /** How often each task has thrown, by name, in the root scope and all its children. */
  readonly failures: Map<string, number>;
  readonly #abort = new AbortController();
  readonly #log: Logger;
  readonly #parent: TaskScope | undefined;
  readonly #children = new Set<TaskScope>();
  readonly #running: Set<Promise<void>>;

  constructor(log: Logger, parent?: TaskScope) {
    this.#log = log;
    this.#parent = parent;
    this.#running = parent === undefined ? new Set() : parent.#running;
    this.failures = parent?.failures ?? new Map();
    // Every waiting task adds a listener, so Node's leak warning does not apply.
    setMaxListeners(0, this.signal);
  }

  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  /** Creates a scope that is aborted with this one, or earlier through its own `abort`. */
  child(): TaskScope {
    const child = new TaskScope(this.#log, this);
    if (this.signal.aborted) child.abort(this.signal.reason);
    else this.#children.add(child);
    return child;
  }

  /** Runs a task in the background. Does nothing if the scope has been aborted. */
  start(name: string, task: (signal: AbortSignal) => Promise<void>): void {
    if (this.signal.aborted) return;
    const run = async (): Promise<void> => {
      try {
        await task(this.signal);
      } catch (error) {
        this.#reportFailure(name, error);
      }
    };
    const running: Promise<void> = run().finally(() => this.#running.delete(running));
    this.#running.add(running);
  }

  /** Like `start`, for a loop that is safe to run again. It is restarted after a failure, so that one bad input cannot end it. */
  startLoop(name: string, clock: Pick<Clock, "sleep">, loop: (signal: AbortSignal) => Promise<void>): void {
    this.start(name, async (signal) => {
      for (;;) {
        try {
          return await loop(signal);
        } catch (error) {
          this.#reportFailure(name, error);
        }
        await clock.sleep(restartDelayMs, signal);
      }
    });
  }

  /** Aborts the tasks of this scope and its children, without waiting for them. */
  abort(reason: unknown): void {
    if (this.#parent !== undefined) this.#parent.#children.delete(this);
    for (const child of this.#children) child.abort(reason);
    this.#abort.abort(reason);
  }

  /** Aborts all tasks and resolves when they have ended. Only for a root scope. */
  async close(reason: unknown = new Error("closed")): Promise<void> {
    this.abort(reason);
    while (this.#running.size > 0) await Promise.all(this.#running);
  }

  #reportFailure(name: string, error: unknown): void {
    if (this.signal.aborted) return;
    this.failures.set(name, (this.failures.get(name) ?? 0) + 1);
    this.#log.error("a background task failed", { task: name, error });
  }
}
