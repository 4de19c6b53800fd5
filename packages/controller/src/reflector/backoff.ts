/** Consecutive failures and the monotonic time of the last one. */
export interface Backoff {
  readonly failures: number;
  readonly lastFailureMs: number;
}

export const noFailures: Backoff = { failures: 0, lastFailureMs: 0 };

const firstWaitMs = 800;
/** With up to 100% jitter, the longest delay is twice this: 30 s. */
const baseWaitMsMax = 15_000;
/** The backoff resets after this long without a failure. */
const resetAfterMs = 120_000;

export function afterFailure(backoff: Backoff, atMs: number): Backoff {
  const quiet = atMs - backoff.lastFailureMs > resetAfterMs;
  return { failures: quiet ? 1 : backoff.failures + 1, lastFailureMs: atMs };
}

/** The delay after the given number of consecutive failures. `jitter` is in [0, 1). */
export function backoffMs(failures: number, jitter: number): number {
  if (failures <= 0) return 0;
  return Math.min(firstWaitMs * 2 ** (failures - 1), baseWaitMsMax) * (1 + jitter);
}
