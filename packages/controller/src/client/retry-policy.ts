import { isTooLargeResourceVersion } from "@meridian/kube";
import type { ApiError } from "./api-error.ts";
import { retryAfterMs } from "./response-status.ts";

export interface RetryState {
  /** True for GET, which is safe to retry. */
  readonly safe: boolean;
  /** The number of attempts so far. */
  readonly attempt: number;
}

/** The same limit as in client-go. */
const attemptsMax = 10;

/** Delay after a 429 without `Retry-After`. */
const defaultWaitMs = 1000;

/**
 * Returns the delay before retrying a request, or `undefined` if it must not be retried.
 *
 * After a 429, or a 503 with `Retry-After` (RFC 9110 §15.6.4), the server has not processed the request, so any request
 * is retried. After another 5xx the outcome is unknown, so only GETs are retried, and only with `Retry-After`.
 * (client-go also retries writes then, and may apply them twice.) A "too large resource version" error is left to the
 * caller, which must change the version.
 */
export function retryDelayMs(error: ApiError, state: RetryState): number | undefined {
  if (state.attempt >= attemptsMax || isTooLargeResourceVersion(error)) return undefined;
  if (error.code === 429) return retryAfterMs(error) ?? defaultWaitMs;
  const mayRepeat = error.code === 503 || (state.safe && error.code >= 500);
  return mayRepeat ? retryAfterMs(error) : undefined;
}
