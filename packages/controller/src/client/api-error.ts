import type { Status, StatusDetails, StatusReason } from "@meridian/kube";
import { describeSubject, type RequestSubject } from "./request-subject.ts";

/** Why a request failed when the server returned no `Status`. */
export type ClientFailureReason =
  /** Not sent: the name or namespace is missing, or `update` was given a cached object with `unknownFields` (use `get` or `patch`). */
  | "InvalidRequest"
  /** Not sent: a token or certificate file is missing or empty, or an exec plugin failed. See `cause`. */
  | "CredentialUnavailable"
  /** Not sent: the client-side limit would delay the request past its deadline. Raise `rateLimit` or `deadlineMs`. */
  | "RateLimited"
  /** No HTTP response; `cause` is the `NetworkError`. Check the address, proxy, firewall and CA. */
  | "Unreachable"
  /** The response did not complete in time, or the server did not close a watch after its timeout. */
  | "DeadlineExceeded"
  /** The response is not valid Kubernetes JSON or protobuf. Check that the address points to an API server. */
  | "MalformedResponse"
  /** A stream broke or ended inside a document. Watch again from the last resource version, as informers do. */
  | "TruncatedResponse"
  /** A body exceeds 256 MiB, a streamed document 16 MiB, or a list without its items 1 MiB. */
  | "ResponseTooLarge"
  /** The client or the watch was closed. */
  | "Closed";

/** A `Status` reason, a client-side reason, or a reason introduced by a newer server. */
export type ApiErrorReason = StatusReason | ClientFailureReason | (string & {});

/** The arguments of the `ApiError` constructor. */
export interface ApiFailure {
  readonly subject: RequestSubject;
  readonly reason: ApiErrorReason;
  /** What went wrong. `ApiError` prefixes it with the verb and the object. */
  readonly message: string;
  /** The server's Status. Absent for a client-side failure. */
  readonly status?: Status;
  readonly cause?: unknown;
}

/**
 * A failed request. A `KubeClient` call rejects with an `ApiError`, or with the reason of the caller's abort signal.
 *
 * ```text
 * cannot update configmaps shop/web: Operation cannot be fulfilled on … (409 Conflict)
 * cannot list gslbs.k8gb.io: connection refused by 10.0.0.2:6443 (Unreachable)
 * ```
 *
 * Match on `reason`, or use `isNotFound`, `isConflict` and the like from `@meridian/kube`. Avoid `instanceof`, which
 * fails if two copies of this package are installed. The error never contains a token.
 */
export class ApiError extends Error {
  override readonly name = "ApiError";
  readonly reason: ApiErrorReason;
  /** The HTTP status code, or 0 if there was no usable response. */
  readonly code: number;
  /** The Status details, if any: the object, per-field causes and the retry delay. */
  readonly details: StatusDetails;
  /** The server's Status, or `undefined` for a client-side failure. */
  readonly status: Status | undefined;
  /** `get`, `list`, `watch`, `create`, `update`, `patch`, `apply`, `delete`, `deletecollection`. */
  readonly verb: string;
  /** A resource such as `configmaps` or `gslbs.k8gb.io`, or the path of a non-resource request. */
  readonly resource: string;
  readonly subresource: string | undefined;
  readonly namespace: string | undefined;
  /** The object's name, if the request was for a single object. */
  readonly objectName: string | undefined;

  constructor(failure: ApiFailure) {
    const { subject, reason, status, cause } = failure;
    const code = status?.code ?? 0;
    const verdict = [code === 0 ? "" : String(code), reason].filter((part) => part !== "").join(" ");
    const suffix = verdict === "" ? "" : ` (${verdict})`;
    super(
      `cannot ${describeSubject(subject)}: ${failure.message}${suffix}`,
      cause === undefined ? {} : { cause },
    );
    this.reason = reason;
    this.code = code;
    this.details = status?.details ?? {};
    this.status = status;
    this.verb = subject.verb;
    this.resource = subject.resource;
    this.subresource = subject.subresource;
    this.namespace = subject.namespace;
    this.objectName = subject.name;
  }
}

/** Whether the error is an `ApiError`, even one thrown by another installed copy of this package. */
export function isApiError(error: unknown): error is ApiError {
  return error instanceof Error && error.name === "ApiError" && "verb" in error;
}
