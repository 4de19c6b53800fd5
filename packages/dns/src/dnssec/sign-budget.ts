/**
 * A token bucket that limits signatures per second, with a burst of one second. It caps the CPU time that a random
 * subdomain attack can consume.
 */
export class SignBudget {
  readonly #perSecond: number;
  #left: number;
  #filledAt = Number.NEGATIVE_INFINITY;

  constructor(perSecond: number) {
    this.#perSecond = perSecond;
    this.#left = perSecond;
  }

  /** Takes a token if one is available. `nowMs` is monotonic time. */
  take(nowMs: number): boolean {
    if (nowMs > this.#filledAt) {
      const filled = this.#left + ((nowMs - this.#filledAt) / 1000) * this.#perSecond;
      this.#left = Math.min(this.#perSecond, filled);
      this.#filledAt = nowMs;
    }
    if (this.#left < 1) return false;
    this.#left--;
    return true;
  }
}
