import { UpdateQueue, type QueuedKey } from "../publish/update-queue.ts";
import { namespaceOf } from "../tasks/namespace-of.ts";

/** If a change in the fleet affects this many Gslbs, their answers are all updated before any is reconciled. */
const burstSizeMin = 50;
const backlogSizeMin = 8;

/** The queued Gslbs that may be failing over. They are taken round robin by flow, which is usually their namespace. */
export class OutdatedAnswers {
  readonly #queue = new UpdateQueue();
  /** Those whose records do not reflect the latest change in the fleet, such as a lost peer. */
  readonly #byFleet = new Set<string>();
  /** Those with a local change, such as in their health, and the flow that is charged for their reconcile. */
  readonly #byLocalChange = new Map<string, string>();
  #promoted: string | undefined;

  get isBurst(): boolean {
    return this.#byFleet.size >= burstSizeMin;
  }

  /** Whether a change in the fleet is pending, or one in a flow with fewer than 50 queued Gslbs. */
  get hasWaitingFailover(): boolean {
    if (this.#byFleet.size > 0 || this.#queue.hasFlowSmallerThan(burstSizeMin)) return true;
    const promotedFlow = this.#byLocalChange.get(this.#promoted ?? "");
    return promotedFlow !== undefined && this.#queue.sizeOf(promotedFlow) === 0;
  }

  onFleetChange(key: string): void {
    this.#byFleet.add(key);
    this.#queue.add(key);
  }

  /** The flow of the Gslb's own namespace takes precedence over any other. */
  onLocalChange(key: string, flow: string): void {
    if (flow !== namespaceOf(key) && this.#byLocalChange.has(key)) return;
    if (this.#byLocalChange.get(key) !== flow) this.deleteLocalChange(key);
    this.#byLocalChange.set(key, flow);
    this.#queue.add(key, flow);
  }

  hasBacklog(flow: string): boolean {
    return this.#queue.sizeOf(flow) >= backlogSizeMin;
  }

  hasLocalChange(key: string): boolean {
    return this.#byLocalChange.has(key);
  }

  flowOf(key: string): string | undefined {
    return this.#byFleet.has(key) ? namespaceOf(key) : this.#byLocalChange.get(key);
  }

  /** Keeps the Gslb's queue entry, so that this reconcile counts against its flow. */
  delete(key: string): void {
    this.#byFleet.delete(key);
    this.#byLocalChange.delete(key);
  }

  deleteLocalChange(key: string): void {
    const flow = this.#byLocalChange.get(key);
    this.#byLocalChange.delete(key);
    if (flow !== undefined && !this.#byFleet.has(key)) this.#queue.delete(key, flow);
  }

  /**
   * The Gslb to reconcile right after this one, if any. Outdated Gslbs get every other reconcile, so that they do not wait
   * for each queued namespace, and cannot starve the others either.
   */
  nextToPromote(reconciled: string): string | undefined {
    this.#promoted = reconciled === this.#promoted ? undefined : this.#take()?.key;
    return this.#promoted;
  }

  /**
   * Calls `answer` for each Gslb that the fleet has outdated. Local changes alternate with them, but do not prolong this.
   * A local change needs a costly reconcile, so it waits until its flow is next.
   */
  async answerAll(answer: (key: string, needsReconcile: boolean) => Promise<void>): Promise<void> {
    const remaining = new Set(this.#byFleet);
    // `nextToPromote` may have taken some.
    for (const key of remaining) this.#queue.add(key);
    if (this.#promoted !== undefined)
      this.#queue.add(this.#promoted, this.#byLocalChange.get(this.#promoted));
    while (remaining.size > 0) {
      const { key, flow } = this.#take()!;
      const needsReconcile = this.#byLocalChange.get(key) === flow;
      remaining.delete(key);
      this.#byFleet.delete(key);
      if (needsReconcile) this.#byLocalChange.delete(key);
      await answer(key, needsReconcile);
    }
  }

  /** Skips the Gslbs that have been reconciled since they were queued. */
  #take(): QueuedKey | undefined {
    for (;;) {
      const next = this.#queue.take();
      if (next === undefined || this.#byFleet.has(next.key) || this.#byLocalChange.has(next.key)) return next;
    }
  }
}
