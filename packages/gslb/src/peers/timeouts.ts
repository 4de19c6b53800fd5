/** A response that takes more than this fraction of the query timeout is late, which slows per-host polling down. */
export const lateFraction = 0.25;

/** After this many consecutive failed queries, the peer's remaining hosts are marked as failed without a query. */
export const maxConsecutiveFailures = 16;

/** How many hosts are still queried per polling interval after that, to detect the peer's recovery. */
export const probesPerPeriod = 16;

/** Per-host queries are spread over this fraction of the polling interval. Must be below the 0.9 of `pollDelayMs`. */
export const spreadFraction = 0.85;

/** The delay before the first poll: 50-100% of the interval, so that sessions do not poll in lockstep. */
export function firstPollDelayMs(periodMs: number, jitter: number): number {
  return periodMs * (0.5 + jitter / 2);
}

/** The delay between polls: 90-100% of the interval. `jitter` is in [0, 1). */
export function pollDelayMs(periodMs: number, jitter: number): number {
  return periodMs * (0.9 + jitter / 10);
}
