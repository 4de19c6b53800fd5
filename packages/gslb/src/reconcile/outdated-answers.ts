import { UpdateQueue } from "../publish/update-queue.ts";

/** If a change in the fleet affects this many Gslbs, their answers are all updated before any is reconciled. */
const burstSizeMin = 50;

/** The queued Gslbs that may be failing over. They are taken round robin by the namespace that caused the change. */
export class OutdatedAnswers {
  readonly #queue = new UpdateQueue();
  /** Those whose records do not reflect the latest change in the fleet, such as a lost peer. */
  readonly #byFleet = new Set<string>();
  readonly #byHealth = new Set<string>();
  /** The last result of `promoteAfter`. */
  #promoted: string | undefined;

  get isBurst(): boolean {
    return this.#byFleet.size >= burstSizeMin;
  }

  add(key: string, cause: "fleet" | "health", namespace?: string): void {
    (cause === "fleet" ? this.#byFleet : this.#byHealth).add(key);
    this.#queue.add(key, namespace);
  }

  /**
   * Call it when a Gslb is reconciled. Outdated Gslbs get every second turn, so that they do not wait for one reconcile of
   * each namespace, and cannot starve the others either.
   *
   * @returns the Gslb to reconcile next, if any
   */
  promoteAfter(key: string): string | undefined {
    this.#byFleet.delete(key);
    this.#byHealth.delete(key);
    return (this.#promoted = key === this.#promoted ? undefined : this.#take());
  }

  /** Calls `answer` for each Gslb that the fleet has outdated. Other changes take turns with them, but do not prolong this. */
  async answerAll(answer: (key: string, hasHealthChanged: boolean) => Promise<void>): Promise<void> {
    const remaining = new Set(this.#byFleet);
    if (this.#promoted !== undefined) this.#queue.add(this.#promoted);
    while (remaining.size > 0) {
      const key = this.#take();
      if (key === undefined) return;
      remaining.delete(key);
      this.#byFleet.delete(key);
      await answer(key, this.#byHealth.delete(key));
    }
  }

  /** Skips the Gslbs that have been reconciled since they were queued. */
  #take(): string | undefined {
    for (;;) {
      const key = this.#queue.take();
      if (key === undefined || this.#byFleet.has(key) || this.#byHealth.has(key)) return key;
    }
  }
}
