import { UpdateQueue } from "../publish/update-queue.ts";

/** If a change in the fleet affects this many Gslbs, their answers are all updated before any is reconciled. */
const burstSizeMin = 50;

/** The queued Gslbs whose records do not reflect the latest change in the fleet, such as a lost peer. */
export class OutdatedAnswers {
  readonly #keys = new Set<string>();
  /** Set during a burst: the Gslbs to answer, and those of them whose health has changed meanwhile. */
  #burst: { readonly queue: UpdateQueue; readonly changed: Set<string> } | undefined;

  get isBurst(): boolean {
    return this.#keys.size >= burstSizeMin;
  }

  add(key: string): void {
    this.#keys.add(key);
  }

  delete(key: string): void {
    this.#keys.delete(key);
  }

  /** Adds a Gslb to the running burst, if there is one, so that it does not wait for other namespaces' Gslbs. */
  onHealthChange(key: string): void {
    this.#burst?.queue.add(key);
    this.#burst?.changed.add(key);
  }

  /** Calls `answer` for each outdated Gslb, round robin by namespace. */
  async answerAll(answer: (key: string, hasHealthChanged: boolean) => Promise<void>): Promise<void> {
    const { queue, changed } = (this.#burst = { queue: new UpdateQueue(), changed: new Set<string>() });
    // Health changes alone must not keep the burst going.
    const remaining = new Set(this.#keys);
    for (const key of remaining) queue.add(key);
    try {
      while (remaining.size > 0) {
        const key = queue.take()!;
        remaining.delete(key);
        this.#keys.delete(key);
        await answer(key, changed.delete(key));
      }
    } finally {
      this.#burst = undefined;
    }
  }
}
