import type { Clock } from "@meridian/runtime";

const sliceMs = 5;
/** A deferred request runs in microtasks after the read, where its time cannot be measured. */
const deferredMs = 0.1;

/**
 * Limits the time that all connections together spend on queries before other work runs. One read can hold thousands of
 * queries, and a large signed response takes milliseconds.
 */
export class TcpSlices {
  readonly #clock: Clock;
  readonly #waiting: (() => void)[] = [];
  #spentMs = 0;
  #countedAtMs = -Infinity;
  #isScheduled = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isSpent(): boolean {
    return this.#spentMs >= sliceMs;
  }

  /** Call it before the queries of a read. After an idle period, they get a new slice. */
  begin(): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#countedAtMs >= sliceMs && !this.#isScheduled) this.#spentMs = 0;
    this.#countedAtMs = nowMs;
  }

  /** Call it after each query. */
  count(): void {
    const nowMs = this.#clock.monotonicMs();
    this.#spentMs += nowMs - this.#countedAtMs;
    this.#countedAtMs = nowMs;
  }

  /** Call it for each query that is deferred. */
  countDeferred(): void {
    this.#spentMs += deferredMs;
  }

  /** Calls `resume` in a later slice. Connections take turns. */
  wait(resume: () => void): void {
    this.#waiting.push(resume);
    if (!this.#isScheduled) this.#schedule();
  }

  #schedule(): void {
    this.#isScheduled = true;
    this.#clock.after(0, () => {
      this.#spentMs = 0;
      while (!this.isSpent && this.#waiting.length > 0) this.#waiting.shift()!();
      this.#isScheduled = false;
      if (this.#waiting.length > 0) this.#schedule();
    });
  }
}
