import type { Clock } from "@meridian/runtime";

const sliceMs = 5;
/** Without the maximum, several overdue jobs would keep prolonging each other's slices. */
const overdueSliceMs = { min: 20, max: 50 };
/** Reading the clock costs more than a typical step. */
const stepsPerClockRead = 64;

/** Splits long-running work into 5 ms slices, and yields to the event loop between them. */
export class WorkSlices {
  readonly #clock: Clock;
  #startedMs: number;
  #steps = 0;
  #overdueSliceMs = overdueSliceMs.min;
  readonly #dueAtMs: number;

  /**
   * @param dueInMs gives the work priority over other slices. After this time, a slice also lasts as long as other work ran before
   *   it, from 20 to 50 ms.
   */
  constructor(clock: Clock, dueInMs: number = Infinity) {
    this.#clock = clock;
    this.#startedMs = clock.monotonicMs();
    this.#dueAtMs = this.#startedMs + dueInMs;
  }

  /** Await this after an expensive step. It yields to the event loop if the current slice is used up. */
  pause(): Promise<void> | undefined {
    const nowMs = this.#clock.monotonicMs();
    const lengthMs = nowMs > this.#dueAtMs ? this.#overdueSliceMs : sliceMs;
    return nowMs - this.#startedMs < lengthMs ? undefined : this.#yieldToEventLoop();
  }

  /** Like `pause`, for steps that take microseconds. Checks the clock only on every 64th call. */
  step(): Promise<void> | undefined {
    return ++this.#steps % stepsPerClockRead === 0 ? this.pause() : undefined;
  }

  /** Runs a generator to its end, with a call of `step` after each of its steps. */
  async finish<T>(steps: Generator<void, T, void>): Promise<T> {
    for (;;) {
      const step = steps.next();
      if (step.done === true) return step.value;
      const pause = this.step();
      if (pause !== undefined) await pause;
    }
  }

  async #yieldToEventLoop(): Promise<void> {
    const pausedAtMs = this.#clock.monotonicMs();
    const prioritized = this.#dueAtMs < Infinity ? this.#clock.yieldWithPriority?.() : undefined;
    await (prioritized ?? this.#clock.sleep(0));
    this.#startedMs = this.#clock.monotonicMs();
    const { min, max } = overdueSliceMs;
    this.#overdueSliceMs = Math.min(Math.max(min, this.#startedMs - pausedAtMs), max);
  }
}
