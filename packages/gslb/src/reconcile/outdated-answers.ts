import { UpdateQueue, type QueuedKey } from "../publish/update-queue.ts";

/** If a change in the fleet affects this many Gslbs, their answers are all updated before any is reconciled. */
const burstSizeMin = 50;

/** The queued Gslbs that may be failing over. They are taken round robin by the namespace that caused the change. */
export class OutdatedAnswers {
  readonly #queue = new UpdateQueue();
  /** Those whose records do not reflect the latest change in the fleet, such as a lost peer. */
  readonly #byFleet = new Set<string>();
  /** Those with a local change, such as in their health, and the part of `#queue` that is charged for their reconcile. */
  readonly #byHealth = new Map<string, string>();
  #promoted: string | undefined;

  get isBurst(): boolean {
    return this.#byFleet.size >= burstSizeMin;
  }

  onFleetChange(key: string): void {
    this.#byFleet.add(key);
    this.#queue.add(key);
  }

  /** @param namespace that of the changed object. The Gslb's own namespace takes precedence over another. */
  onHealthChange(key: string, namespace: string): void {
    const isOwn = key.startsWith(`${namespace}/`);
    if (!isOwn && this.#byHealth.has(key)) return;
    // Any tenant can refer to a namespace's objects, so its own Gslbs must not wait behind those readers.
    const charged = isOwn ? namespace : `readers of ${namespace}`;
    this.#byHealth.set(key, charged);
    this.#queue.add(key, charged);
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
    this.#promoted = reconciled === this.#promoted ? undefined : this.#take()?.key;
    return this.#promoted;
  }

  /**
   * Calls `answer` for each Gslb that the fleet has outdated. Health changes alternate with them, but do not prolong this.
   * A health change needs a costly reconcile, so it waits until the namespace that caused it is next.
   */
  async answerAll(answer: (key: string, needsReconcile: boolean) => Promise<void>): Promise<void> {
    const remaining = new Set(this.#byFleet);
    // `nextToPromote` may have taken some.
    for (const key of remaining) this.#queue.add(key);
    if (this.#promoted !== undefined) this.#queue.add(this.#promoted, this.#byHealth.get(this.#promoted));
    while (remaining.size > 0) {
      const { key, namespace } = this.#take()!;
      const needsReconcile = this.#byHealth.get(key) === namespace;
      remaining.delete(key);
      this.#byFleet.delete(key);
      if (needsReconcile) this.#byHealth.delete(key);
      await answer(key, needsReconcile);
    }
  }

  /** Skips the Gslbs that have been reconciled since they were queued. */
  #take(): QueuedKey | undefined {
    for (;;) {
      const next = this.#queue.take();
      if (next === undefined || this.#byFleet.has(next.key) || this.#byHealth.has(next.key)) return next;
    }
  }
}
