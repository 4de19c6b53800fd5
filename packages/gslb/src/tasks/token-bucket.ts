import type { Clock } from "@meridian/runtime";

/** Limits a rate, such as that of writes to one object: `burst` at once, and then one per `refillMs`. */
export class TokenBucket {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #limit: { readonly burst: number; readonly refillMs: number };
  /** When the bucket is full again, in monotonic milliseconds. */
  #refilledAtMs = 0;

  constructor(
    clock: Pick<Clock, "monotonicMs">,
    limit: { readonly burst: number; readonly refillMs: number },
  ) {
    this.#clock = clock;
    this.#limit = limit;
  }

  /** @returns false if there is no token */
  take(): boolean {
    const { burst, refillMs } = this.#limit;
    const nowMs = this.#clock.monotonicMs();
    const refilledAtMs = Math.max(this.#refilledAtMs, nowMs) + refillMs;
    if (refilledAtMs > nowMs + burst * refillMs) return false;
    this.#refilledAtMs = refilledAtMs;
    return true;
  }
}
