import type { Clock } from "@meridian/runtime";

/** Timers follow the monotonic clock, so a step of the wall clock is noticed only after this long. */
const waitMsMax = 60_000;

/** Calls a function at a wall-clock time, or sooner. The function must set the time again. */
export class WallClockTimer {
  readonly #clock: Clock;
  readonly #signal: AbortSignal;
  readonly #action: () => void;
  #cancel: (() => void) | undefined;

  constructor(clock: Clock, signal: AbortSignal, action: () => void) {
    this.#clock = clock;
    this.#signal = signal;
    this.#action = action;
    signal.addEventListener("abort", () => this.#cancel?.(), { once: true });
  }

  set(time: number): void {
    this.#cancel?.();
    const waitMs = time - this.#clock.now();
    if (waitMs === Infinity || this.#signal.aborted) return;
    this.#cancel = this.#clock.after(Math.min(Math.max(1, waitMs), waitMsMax), this.#action);
  }
}
