import type { Clock } from "@meridian/runtime";

/** A peer is flapping if it returns from its third outage within a minute. */
const maxOutages = 3;
const windowMs = 60_000;
const firstHoldMs = 30_000;
const maxHoldMs = 300_000;

/** Decides whether a peer is flapping. The state lasts for a hold time, which each further outage restarts and doubles. */
export class FlapDamper {
  readonly #clock: Pick<Clock, "monotonicMs" | "after">;
  readonly #onChange: () => void;
  /** When the latest outages began, oldest first. */
  #outagesAtMs: readonly number[] = [];
  #hold: { readonly ms: number; readonly endsAtMs: number; readonly cancel: () => void } | undefined;

  constructor(clock: Pick<Clock, "monotonicMs" | "after">, onChange: () => void) {
    this.#clock = clock;
    this.#onChange = onChange;
  }

  get isFlapping(): boolean {
    return this.#hold !== undefined;
  }

  /** The rest of the hold time, or `undefined` if the peer is not flapping. */
  get remainingMs(): number | undefined {
    return this.#hold && Math.max(0, this.#hold.endsAtMs - this.#clock.monotonicMs());
  }

  handleOutage(): void {
    this.#outagesAtMs = [...this.#outagesAtMs, this.#clock.monotonicMs()].slice(-maxOutages);
    if (this.#hold !== undefined) this.#holdFor(Math.min(maxHoldMs, 2 * this.#hold.ms));
  }

  handleRecovery(): void {
    if (this.#hold !== undefined) return this.#holdFor(this.#hold.ms);
    const sinceMs = this.#clock.monotonicMs() - windowMs;
    if (this.#outagesAtMs.filter((atMs) => atMs >= sinceMs).length < maxOutages) return;
    this.#holdFor(firstHoldMs);
    this.#onChange();
  }

  close(): void {
    this.#hold?.cancel();
  }

  #holdFor(ms: number): void {
    this.#hold?.cancel();
    const cancel = this.#clock.after(ms, () => {
      this.#hold = undefined;
      this.#onChange();
    });
    this.#hold = { ms, endsAtMs: this.#clock.monotonicMs() + ms, cancel };
  }
}
