import type { Clock } from "@meridian/runtime";

interface BatchOptions {
  /** The most hosts in a batch. */
  readonly size: number;
  readonly gslbs: { readonly isInBurst: boolean };
}

/** Ends a batch early, because one host can have thousands of addresses. */
const batchMs = 5;
/** The pause between batches while a burst of answers is being updated, which must get the CPU first. */
const burstPauseMs = 250;

/** Paces background work on many hosts, so that it does not delay answers. */
export class BackgroundBatches {
  readonly #clock: Pick<Clock, "monotonicMs" | "sleep">;
  readonly #options: BatchOptions;
  #count = 0;
  #startedMs: number;

  constructor(clock: Pick<Clock, "monotonicMs" | "sleep">, options: BatchOptions) {
    this.#clock = clock;
    this.#options = options;
    this.#startedMs = clock.monotonicMs();
  }

  /** Counts a finished host. @returns whether to call `pause` */
  add(): boolean {
    return ++this.#count >= this.#options.size || this.#clock.monotonicMs() - this.#startedMs >= batchMs;
  }

  async pause(signal: AbortSignal): Promise<void> {
    await this.#clock.sleep(this.#options.gslbs.isInBurst ? burstPauseMs : 0, signal);
    this.#count = 0;
    this.#startedMs = this.#clock.monotonicMs();
  }
}
