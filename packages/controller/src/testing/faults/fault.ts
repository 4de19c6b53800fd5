import type { HttpClientRequest, HttpHeaders } from "@meridian/runtime";

/** How to end a watch: cleanly, in the middle of a document, or with a connection reset. */
export type CutKind = "clean" | "inside" | "broken";

/** An injected error response, sent as a Status. */
export interface Refusal {
  readonly code: number;
  readonly reason?: string | undefined;
  readonly message?: string | undefined;
  /** Sent both in the Status and as a `Retry-After` header. */
  readonly retryAfterSeconds?: number;
  readonly headers?: HttpHeaders;
}

/** A fault to inject into one request. */
export type RequestFault =
  | { readonly do: "refuse"; readonly with: Refusal }
  /** The request never reaches the server. */
  | { readonly do: "unreachable" }
  /** The server processes the request, but the connection breaks before the response. */
  | { readonly do: "loseAnswer" }
  /** The server processes the request, but the response never arrives. */
  | { readonly do: "swallow" }
  /** Half of the response arrives, and then it ends cleanly or the connection breaks. */
  | { readonly do: "truncate"; readonly how: "clean" | "broken" }
  /** The response is delayed, so later responses can overtake it. */
  | { readonly do: "delay"; readonly ms: number };

/** A fault to inject into one watch event. */
export type EventFault =
  /** The connection breaks in the middle of the event. */
  | { readonly do: "break" }
  | { readonly do: "double" }
  /** The event is delayed, and later events wait behind it. */
  | { readonly do: "delay"; readonly ms: number }
  /** The event is silently dropped. TCP never does this, so use it to verify that a test detects lost events. */
  | { readonly do: "drop" };

/** Common API server errors. */
export const refusals: {
  readonly [
    name in "expired" | "unauthorized" | "busy" | "broken" | "unavailable" | "tooLargeVersion"
  ]: Refusal;
} = {
  expired: { code: 410, reason: "Expired", message: "too old resource version: 1 (2)" },
  unauthorized: { code: 401, reason: "Unauthorized", message: "Unauthorized" },
  busy: { code: 429, reason: "TooManyRequests", message: "too many requests", retryAfterSeconds: 1 },
  broken: { code: 500, reason: "InternalError", message: "storage is unavailable" },
  unavailable: { code: 503, reason: "ServiceUnavailable", message: "starting" },
  // Old servers report this only in the message.
  tooLargeVersion: { code: 504, reason: "Timeout", message: "Too large resource version: 9, current: 8" },
};

/** The Status for an error response or ERROR event. */
export function statusOfRefusal({ code, reason, message, retryAfterSeconds }: Refusal): object {
  return {
    kind: "Status",
    apiVersion: "v1",
    metadata: {},
    status: "Failure",
    code,
    reason,
    message,
    details: retryAfterSeconds === undefined ? undefined : { retryAfterSeconds },
  };
}

export function isWatch({ target }: HttpClientRequest): boolean {
  return /[?&]watch=(?:1|true)\b/.test(target);
}
