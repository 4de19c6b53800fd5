import type { Clock } from "@meridian/runtime";

/** A client-side rate limit: `qps` requests per second on average, and up to `burst` at once. */
export interface RateLimit {
  readonly qps: number;
  readonly burst: number;
}

/** A token bucket stored as the time at which it will be full again (GCRA). Requests are served in FIFO order. */
export class RateLimiter {
  readonly #clock: Pick<Clock, "monotonicMs" | "sleep">;
  readonly #intervalMs: number;
  readonly #toleranceMs: number;
  #fullAtMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, "monotonicMs" | "sleep">, limit: RateLimit) {
    if (!(limit.qps > 0) || !(limit.burst >= 1)) {
      throw new RangeError(
        `invalid rate limit (qps ${limit.qps}, burst ${limit.burst}): qps must be greater than 0 and burst at least 1`,
      );
    }
    this.#clock = clock;
    this.#intervalMs = 1000 / limit.qps;
    this.#toleranceMs = this.#intervalMs * (limit.burst - 1);
  }

  /** Reserves a token and returns the delay until it is available. Reserves nothing if that exceeds `waitMsMax`. */
  take(waitMsMax: number): number | undefined {
    const nowMs = this.#clock.monotonicMs();
    const fullAtMs = Math.max(this.#fullAtMs, nowMs);
    const waitMs = Math.max(0, fullAtMs - this.#toleranceMs - nowMs);
    if (waitMs > waitMsMax) return undefined;
    this.#fullAtMs = fullAtMs + this.#intervalMs;
    return waitMs;
  }

  /**
   * Waits for a token. Returns false at once if the wait would exceed `waitMsMax`. Rejects with the signal's reason.
   */
  async wait(waitMsMax: number, signal: AbortSignal): Promise<boolean> {
    const waitMs = this.take(waitMsMax);
    if (waitMs === undefined) return false;
    if (waitMs > 0) await this.#clock.sleep(waitMs, signal);
    return true;
  }
}
