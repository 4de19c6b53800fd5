import { setMaxListeners } from "node:events";

/** Shared, because capturing a stack trace costs more than most tasks do. */
const cancelled = new Error("the operation was cancelled");

/**
 * A signal that aborts with its parent, or earlier through `end`. Dispose of it after use. Unlike `AbortSignal.any`, it
 * then leaves nothing attached to a long-lived parent signal.
 */
export class ChildAbort implements Disposable {
  readonly #abort = new AbortController();
  readonly #parent: AbortSignal;
  readonly #onParentAbort = (): void => this.#abort.abort(this.#parent.reason);

  constructor(parent: AbortSignal) {
    this.#parent = parent;
    // Every queued host adds a listener, so Node's leak warning does not apply.
    setMaxListeners(0, this.signal);
    if (parent.aborted) this.#onParentAbort();
    else parent.addEventListener("abort", this.#onParentAbort, { once: true });
  }

  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  /** Aborts the signal. Only the first reason is kept. */
  end(reason: unknown = cancelled): void {
    this.#parent.removeEventListener("abort", this.#onParentAbort);
    this.#abort.abort(reason);
  }

  [Symbol.dispose](): void {
    this.end();
  }
}
