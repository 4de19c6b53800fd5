import { UpdateQueue } from "../publish/update-queue.ts";

/** If a change in the fleet affects this many Gslbs, their answers are all updated before any is reconciled. */
const burstSizeMin = 50;

/** The queued Gslbs that may be failing over. They are taken round robin by the namespace that caused the change. */
export class OutdatedAnswers {
  readonly #queue = new UpdateQueue();
  /** Those whose records do not reflect the latest change in the fleet, such as a lost peer. */
  readonly #byFleet = new Set<string>();
  /** Those whose health may have changed, and whether the cause is in their own namespace. */
  readonly #byHealth = new Map<string, boolean>();
  #promoted: string | undefined;

  get isBurst(): boolean {
    return this.#byFleet.size >= burstSizeMin;
  }

  onFleetChange(key: string): void {
    this.#byFleet.add(key);
    this.#queue.add(key);
  }

  /** @param otherNamespace where the cause is, unless that is the Gslb's own namespace */
  onHealthChange(key: string, otherNamespace: string | undefined): void {
    if (otherNamespace !== undefined && this.#byHealth.has(key)) return;
    this.#byHealth.set(key, otherNamespace === undefined);
    this.#queue.add(key, otherNamespace);
  }

  delete(key: string): void {
    this.#byFleet.delete(key);
    this.#byHealth.delete(key);
  }

  /**
   * The Gslb to reconcile right after this one, if any. Outdated Gslbs get every second reconcile, so that they do not wait
   * for each queued namespace, and cannot starve the others either.
   */
  nextToPromote(reconciled: string): string | undefined {
    this.#promoted = reconciled === this.#promoted ? undefined : this.#take();
    return this.#promoted;
  }

  /** Calls `answer` for each Gslb that the fleet has outdated. Other changes alternate with them, but do not prolong this. */
  async answerAll(answer: (key: string, hasOwnHealthChanged: boolean) => Promise<void>): Promise<void> {
    const remaining = new Set(this.#byFleet);
    // `nextToPromote` may have taken some.
    for (const key of remaining) this.#queue.add(key);
    if (this.#promoted !== undefined) this.#queue.add(this.#promoted);
    while (remaining.size > 0) {
      const key = this.#take()!;
      const hasOwnHealthChanged = this.#byHealth.get(key) === true;
      remaining.delete(key);
      this.delete(key);
      await answer(key, hasOwnHealthChanged);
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
