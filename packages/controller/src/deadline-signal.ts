import type { Clock } from "@meridian/runtime";

/** An abort signal with a deadline. Dispose of it to remove its timer and listener. */
export interface DeadlineSignal extends Disposable {
  readonly signal: AbortSignal;
  /** Aborts at once with this reason. */
  abort(reason: unknown): void;
}

export interface DeadlineOptions {
  /** The parent signal, whose abort reason is propagated. */
  readonly signal: AbortSignal | undefined;
  /** If absent, there is no deadline. */
  readonly ms?: number;
  /** Creates the abort reason when the deadline passes. */
  readonly reason?: () => Error;
}

/** Creates a signal that aborts with its parent, after `ms`, or on `abort`, whichever comes first. */
export function deadlineSignal(clock: Pick<Clock, "after">, options: DeadlineOptions): DeadlineSignal {
  const controller = new AbortController();
  const parent = options.signal;
  const onParentAbort = (): void => end(parent?.reason);
  let cancelTimer: (() => void) | undefined;

  const detach = (): void => {
    cancelTimer?.();
    cancelTimer = undefined;
    parent?.removeEventListener("abort", onParentAbort);
  };
  const end = (reason: unknown): void => {
    detach();
    controller.abort(reason);
  };

  if (parent?.aborted === true) {
    controller.abort(parent.reason);
  } else {
    parent?.addEventListener("abort", onParentAbort, { once: true });
    if (options.ms !== undefined) {
      cancelTimer = clock.after(options.ms, () => end(options.reason?.() ?? new Error("deadline exceeded")));
    }
  }
  return { signal: controller.signal, abort: end, [Symbol.dispose]: detach };
}
