import type { Clock } from "@meridian/runtime";
import { RateLimiter, type RateLimit } from "../client/rate-limiter.ts";

/** Retry backoff. A failed key waits for the longer of its own exponential backoff and the overall rate limit. */
export interface RetryOptions {
  /** The delay after a key's first failure, which doubles with each further failure. Default 5. */
  readonly firstRetryMs?: number;
  /** The maximum per-key delay. Default 1,000,000. */
  readonly retryMsMax?: number;
  /** The overall rate limit for retries of all keys. */
  readonly retryRate?: RateLimit | "unlimited";
}

/** The same overall limit as client-go's default rate limiter. */
const retryRateDefault: RateLimit = { qps: 10, burst: 100 };

/** Counts failures per key and computes retry delays. */
export class RetryDelays {
  readonly #firstRetryMs: number;
  readonly #retryMsMax: number;
  readonly #rate: RateLimiter | undefined;
  readonly #failures = new Map<string, number>();

  constructor(clock: Pick<Clock, "monotonicMs" | "sleep">, options: RetryOptions) {
    this.#firstRetryMs = options.firstRetryMs ?? 5;
    this.#retryMsMax = options.retryMsMax ?? 1_000_000;
    const { retryRate = retryRateDefault } = options;
    this.#rate = retryRate === "unlimited" ? undefined : new RateLimiter(clock, retryRate);
  }

  /** Records a failure and returns the retry delay in milliseconds. */
  fail(key: string): number {
    const failures = this.of(key);
    this.#failures.set(key, failures + 1);
    const ownMs = Math.min(this.#firstRetryMs * 2 ** failures, this.#retryMsMax);
    return Math.max(ownMs, this.#rate?.take(Infinity) ?? 0);
  }

  forget(key: string): void {
    this.#failures.delete(key);
  }

  /** Failures of a key since it was last forgotten. */
  of(key: string): number {
    return this.#failures.get(key) ?? 0;
  }
}
