import type { Status } from "./status.ts";

/** An error with an API `Status`: a `StatusError`, or a client's error for a failed request. */
export interface StatusFailure extends Error {
  readonly status: Status;
  /** HTTP status code. */
  readonly code: number;
  readonly reason: string;
}

/**
 * True if the error has an API `Status`. The check is structural, so it works across duplicate installs of this
 * package.
 */
export function isStatusError(error: unknown): error is StatusFailure {
  if (!(error instanceof Error) || !("status" in error)) return false;
  return typeof error.status === "object" && error.status !== null;
}

/** True for a 404 error, with or without the reason `NotFound`. */
export function isNotFound(error: unknown): boolean {
  return isStatusError(error) && error.code === 404;
}

/** True if authorization or admission denied the request. */
export function isForbidden(error: unknown): boolean {
  return isStatusError(error) && error.code === 403;
}

/** True if a create failed because the name is taken (409 with the reason `AlreadyExists`). */
export function isAlreadyExists(error: unknown): boolean {
  return isStatusError(error) && error.reason === "AlreadyExists";
}

/** True for a write conflict, such as a stale `resourceVersion` (409 with a reason other than `AlreadyExists`). */
export function isConflict(error: unknown): boolean {
  return isStatusError(error) && error.code === 409 && error.reason !== "AlreadyExists";
}

/** True if the requested `resourceVersion` is newer than the server's. */
export function isTooLargeResourceVersion(error: unknown): boolean {
  if (!isStatusError(error) || error.reason !== "Timeout") return false;
  const { details, message } = error.status;
  return (
    (details?.causes ?? []).some((cause) => cause.reason === "ResourceVersionTooLarge") ||
    (message ?? "").includes("Too large resource version")
  );
}

/** True if the requested `resourceVersion` has been compacted: code 410, or the reason `Expired` or `Gone`. */
export function isExpired(error: unknown): boolean {
  return (
    isStatusError(error) && (error.code === 410 || error.reason === "Expired" || error.reason === "Gone")
  );
}
