import type { Clock } from "@meridian/runtime";

/** What changed a Gslb's answers: this cluster's endpoints, or a peer's view. */
export type ConvergenceCause = "endpoints" | "peer";

/** The most changes that are timed at once. Further ones are not measured. */
const pendingMax = 20_000;

/**
 * Measures the time from observing a change to serving the new answer. If several changes precede the answer, the first
 * one counts. A change that affects no answer is not measured.
 */
export class ConvergenceTimer {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #pending = new Map<
    string,
    { readonly cause: ConvergenceCause; readonly atMs: number; isPlanned: boolean }
  >();
  listener: (cause: ConvergenceCause, seconds: number) => void = () => {};

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  /** Called when one of a Gslb's inputs changes. */
  begin(key: string, cause: ConvergenceCause): void {
    if (this.#pending.has(key) || this.#pending.size >= pendingMax) return;
    this.#pending.set(key, { cause, atMs: this.#clock.monotonicMs(), isPlanned: false });
  }

  /** Called after a reconcile, with whether the planned records changed. */
  decided(key: string, isChanged: boolean): void {
    const pending = this.#pending.get(key);
    if (pending === undefined) return;
    if (isChanged) pending.isPlanned = true;
    else if (!pending.isPlanned) this.#pending.delete(key);
  }

  /** Called when the DNS server serves the Gslb's current records. */
  served(key: string): void {
    const pending = this.#pending.get(key);
    if (pending === undefined || !pending.isPlanned) return;
    this.#pending.delete(key);
    this.listener(pending.cause, (this.#clock.monotonicMs() - pending.atMs) / 1000);
  }

  forget(key: string): void {
    this.#pending.delete(key);
  }
}
