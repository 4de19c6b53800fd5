import type { PublicationLease } from "@meridian/dns";
import type { Clock, Logger } from "@meridian/runtime";

export interface WorkProgress {
  /** How many reconciles have finished, including failed ones. */
  readonly ended: number;
  /** Whether any reconcile is queued or running. */
  readonly isDue: boolean;
}

export interface WatchdogOptions {
  /** The DNS server's lease on the `localtargets-` names, if it has one. */
  readonly publication: Pick<PublicationLease, "renew"> | undefined;
  readonly timeoutMs: number;
  /** While work is queued, some of it must finish within `stuckMs`. */
  readonly progress: () => WorkProgress;
  /** Stops or resumes serving this cluster's views to peers. */
  readonly withhold: (isWithheld: boolean) => void;
}

/** Several renewals per timeout, so that a single late one does not let the watchdog expire. */
const renewalsPerTimeout = 6;
/**
 * Queued work counts as stuck if none of it finishes for this long. During an API server outage requests time out,
 * which counts as progress, so an outage withdraws nothing.
 */
const stuckMs = 300_000;

/**
 * A watchdog that lets the DNS server publish this cluster's state only while the operator is working. It is not a
 * Kubernetes Lease, and does not involve the API server: a loop on the operator's thread renews it.
 *
 * If the thread hangs, a vital task exits or the work queue is stuck, the watchdog expires. The DNS server then answers
 * `localtargets-` names and views with SERVFAIL, so that both Meridian and k8gb peers see the state as unknown. Answers
 * for the hosts themselves are unaffected.
 */
export class Watchdog {
  readonly #clock: Pick<Clock, "monotonicMs" | "sleep">;
  readonly #log: Logger;
  readonly #options: WatchdogOptions;
  readonly #exitedTasks = new Set<string>();
  #lastEnded = -1;
  /** Infinite until `run` is called, so that a slow start-up does not count as stuck. */
  #progressAtMs = Number.POSITIVE_INFINITY;
  #untilMs = Number.POSITIVE_INFINITY;
  #isWithheld = false;

  constructor(
    runtime: { readonly clock: Pick<Clock, "monotonicMs" | "sleep">; readonly log: Logger },
    options: WatchdogOptions,
  ) {
    this.#clock = runtime.clock;
    this.#log = runtime.log;
    this.#options = options;
  }

  /** Wraps an essential task. If it exits before its signal aborts, the watchdog is no longer renewed. */
  vital(name: string, task: (signal: AbortSignal) => Promise<void>): (signal: AbortSignal) => Promise<void> {
    return async (signal) => {
      try {
        await task(signal);
      } finally {
        if (!signal.aborted) this.#exitedTasks.add(name);
      }
    };
  }

  /** Whether the watchdog has expired, so that this cluster's state is withheld from peers. */
  get isWithheld(): boolean {
    return this.#isWithheld;
  }

  /** Why the operator is unhealthy, or `undefined` if it is healthy. */
  get problem(): string | undefined {
    if (this.#exitedTasks.size > 0) return `${[...this.#exitedTasks].join(", ")} stopped unexpectedly`;
    const stalledMs = this.#clock.monotonicMs() - this.#progressAtMs;
    return stalledMs >= stuckMs && this.#options.progress().isDue
      ? `no reconcile has finished for ${Math.round(stalledMs / 1000)} s although work is queued`
      : undefined;
  }

  /** Renews the watchdog while the operator is healthy, until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    this.#progressAtMs = this.#clock.monotonicMs();
    while (!signal.aborted) {
      this.#step();
      await this.#clock.sleep(this.#options.timeoutMs / renewalsPerTimeout, signal).catch(() => {});
    }
  }

  #step(): void {
    const { publication, timeoutMs, progress, withhold } = this.#options;
    const nowMs = this.#clock.monotonicMs();
    const { ended, isDue } = progress();
    if (ended !== this.#lastEnded || !isDue) this.#progressAtMs = nowMs;
    this.#lastEnded = ended;
    const { problem } = this;
    if (problem === undefined) {
      publication?.renew(timeoutMs);
      this.#untilMs = nowMs + timeoutMs;
    }
    const isWithheld = nowMs >= this.#untilMs;
    if (isWithheld === this.#isWithheld) return;
    this.#isWithheld = isWithheld;
    withhold(isWithheld);
    if (isWithheld)
      this.#log.error("the operator is stuck and its lease expired; answering peer queries with SERVFAIL", {
        problem,
      });
    else this.#log.info("the operator recovered; answering peer queries again");
  }
}
