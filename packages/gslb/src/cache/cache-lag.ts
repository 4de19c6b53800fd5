const firstDelayMs = 50;
const delayMsMax = 15_000;

/**
 * Backoff for retrying an object whose informer cache lags behind a write. The cache usually catches up quickly, so the
 * first delay is short. It then doubles, because a dead watch can go unnoticed for minutes.
 */
export class CacheLag {
  readonly #attempts = new Map<string, number>();

  /** Call when the cached object was stale. */
  behind(key: string): { readonly requeueAfterMs: number } {
    const attempts = this.#attempts.get(key) ?? 0;
    this.#attempts.set(key, attempts + 1);
    return { requeueAfterMs: Math.min(delayMsMax, firstDelayMs * 2 ** attempts) };
  }

  /** Resets the backoff, once the cache has caught up or the object is deleted. */
  caughtUp(key: string): void {
    this.#attempts.delete(key);
  }
}
