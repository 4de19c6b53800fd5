import { isExpired, isStatusError, isTooLargeResourceVersion } from "@meridian/kube";
import { isApiError } from "../client/api-error.ts";
import { retryAfterMs } from "../client/response-status.ts";

/**
 * The class of a list or watch failure, which determines how the reflector resumes.
 *
 * - `expired`: the resource version was compacted (410, or reason Expired or Gone with any HTTP status).
 * - `too large`: this server has not reached the resource version.
 * - `busy`: the server is throttling requests (429).
 * - `unreachable`: there was no response.
 * - `ended`: an open watch ended or broke; no earlier event was lost.
 * - `refused`: the server rejects the request itself (4xx).
 * - `other`: anything else.
 */
export interface Failure {
  readonly kind: "expired" | "too large" | "busy" | "unreachable" | "ended" | "refused" | "other";
  /** The retry delay that the server requested. */
  readonly retryAfterMs?: number | undefined;
}

/** Classifies a list or watch error. `opened` means that the watch had already been established. */
export function failureOf(error: unknown, options: { readonly opened?: boolean } = {}): Failure {
  if (isExpired(error)) return { kind: "expired" };
  if (isTooLargeResourceVersion(error)) return { kind: "too large" };
  if (isStatusError(error)) return { kind: kindOfCode(error.code), retryAfterMs: retryAfterMs(error) };
  const reason = isApiError(error) ? error.reason : (error as { readonly code?: unknown } | undefined)?.code;
  if (reason === "Unreachable" || reason === "DeadlineExceeded" || reason === "TruncatedResponse") {
    return { kind: options.opened === true ? "ended" : "unreachable" };
  }
  return { kind: "other" };
}

function kindOfCode(code: number): Failure["kind"] {
  if (code === 429) return "busy";
  // 401 and 403 can clear when a token or RBAC permission arrives; they do not mean that the request is invalid.
  return code >= 400 && code < 500 && code !== 401 && code !== 403 && code !== 408 ? "refused" : "other";
}
