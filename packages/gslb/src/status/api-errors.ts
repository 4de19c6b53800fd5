import { isConflict, isNotFound, isStatusError, type StatusFailure } from "@meridian/kube";
import { isTooLarge } from "../text/stored-messages.ts";

/** Status codes that a retry does not fix: bad request, forbidden, too large and invalid. */
const rejectionCodes: readonly number[] = [400, 403, 413, 422];

/** Retry interval for a rejected write. The cause must be fixed first, possibly in an unwatched object. */
export const rejectedRetryMs = 60_000;

/** Whether the API server rejected a write in a way that an immediate retry will not fix. */
export function isWriteRejected(error: unknown): error is StatusFailure {
  // kube-apiserver passes etcd's size limit on as an internal error.
  return isStatusError(error) && (rejectionCodes.includes(error.code) || isTooLarge(error.status.message));
}

/** Whether a write was rejected, or failed because an admission webhook is down, which a retry may fix. */
export function isRejectedOrWebhookDown(error: unknown): error is StatusFailure {
  const hasFailedWebhook = isStatusError(error) && error.status.message?.includes("failed calling webhook");
  return hasFailedWebhook === true || isWriteRejected(error);
}

export function isTooLargeWrite(error: unknown): boolean {
  return isStatusError(error) && isTooLarge(error.status.message ?? error.message);
}

/** Whether a write failed because the object was changed or deleted after it was read. */
export function isStaleWrite(error: unknown): boolean {
  return isConflict(error) || isNotFound(error);
}
