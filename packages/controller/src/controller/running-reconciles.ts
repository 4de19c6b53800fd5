import type { Clock } from "@meridian/runtime";
import { ControllerError } from "../controller-error.ts";
import type { TakenKey } from "../queue/work-queue.ts";

export interface RunningReconcile {
  readonly taken: TakenKey;
  /** In monotonic milliseconds. */
  readonly startedMs: number;
  /** Read `signal` only when needed: Node creates it lazily, at a cost that matters in an empty reconcile. */
  readonly stopping: AbortController;
  /** Frees the worker that awaits this reconcile. */
  readonly release: () => void;
}

export interface ReconcileDeadline {
  /** Time until a reconcile's signal aborts. */
  readonly deadlineMs: number;
  /** Time from the abort until `onIgnored` is called, if the reconcile is still running. */
  readonly graceMs: number;
  readonly onIgnored: (running: RunningReconcile) => void;
}

/** Enforces reconcile timeouts. All have the same timeout, so they expire in start order and one timer is enough. */
export class RunningReconciles {
  readonly #clock: Pick<Clock, "monotonicMs" | "after">;
  readonly #deadline: ReconcileDeadline;
  /** Reconciles within their deadline, in start order. */
  readonly #inTime = new Map<string, RunningReconcile>();
  /** Reconciles past their deadline, each with a function that cancels its grace timer. */
  readonly #late = new Map<string, { readonly running: RunningReconcile; readonly cancel: () => void }>();
  #cancelTimer: (() => void) | undefined;

  constructor(clock: Pick<Clock, "monotonicMs" | "after">, deadline: ReconcileDeadline) {
    this.#clock = clock;
    this.#deadline = deadline;
  }

  get keys(): readonly string[] {
    return [...this.#late.keys(), ...this.#inTime.keys()];
  }

  begin(running: RunningReconcile): void {
    this.#inTime.set(running.taken.key, running);
    this.#cancelTimer ??= this.#clock.after(this.#deadline.deadlineMs, () => this.#passDeadlines());
  }

  end(key: string): void {
    if (this.#inTime.delete(key)) return;
    this.#late.get(key)?.cancel();
    this.#late.delete(key);
  }

  abort(reason: unknown): void {
    for (const { stopping } of this.#inTime.values()) stopping.abort(reason);
  }

  /** Cancels all timers. Reconciles that are still running are no longer tracked. */
  close(): void {
    this.#cancelTimer?.();
    for (const { cancel } of this.#late.values()) cancel();
  }

  #passDeadlines(): void {
    const { deadlineMs, graceMs, onIgnored } = this.#deadline;
    this.#cancelTimer = undefined;
    for (const [key, running] of this.#inTime) {
      const restMs = running.startedMs + deadlineMs - this.#clock.monotonicMs();
      if (restMs > 0) {
        this.#cancelTimer = this.#clock.after(restMs, () => this.#passDeadlines());
        return;
      }
      this.#inTime.delete(key);
      this.#late.set(key, { running, cancel: this.#clock.after(graceMs, () => onIgnored(running)) });
      const message = `reconcile of ${key} timed out after ${deadlineMs} ms`;
      running.stopping.abort(new ControllerError("DeadlineExceeded", message));
    }
  }
}
