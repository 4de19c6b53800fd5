/** Reasons of the API's `Status` that clients act on (API conventions, "Response Status Kind"). */
export type StatusReason =
  /** 400: the request, selector, patch or path is malformed. */
  | "BadRequest"
  /** 401: credentials are missing or invalid. */
  | "Unauthorized"
  /** 403: the user is not authorized, or the namespace is terminating. */
  | "Forbidden"
  /** 404: the object or resource does not exist. */
  | "NotFound"
  /** 409: an object with this name exists. */
  | "AlreadyExists"
  /** 409: the object changed since it was read. Read it again and retry. */
  | "Conflict"
  /** 410: the older form of `Expired`. */
  | "Gone"
  /** 410: the requested resource version was compacted. List again. */
  | "Expired"
  /** 422: validation failed. `details.causes` has one entry per error. */
  | "Invalid"
  /** 500: the operation could not be completed in time. Retry. */
  | "ServerTimeout"
  /** 504: the request timed out, or storage has not reached the requested resource version. */
  | "Timeout"
  /** 429: retry after `details.retryAfterSeconds`. */
  | "TooManyRequests"
  /** 405: the resource does not support the verb. */
  | "MethodNotAllowed"
  /** 406: the server cannot produce any of the accepted media types. */
  | "NotAcceptable"
  /** 413: the request exceeds a size limit. */
  | "RequestEntityTooLarge"
  /** 415: the content type of the body or patch is not supported. */
  | "UnsupportedMediaType"
  /** 500: the server failed. */
  | "InternalError"
  /** 503: the server is not serving requests. */
  | "ServiceUnavailable";

/** One cause of a failure, usually a field error. */
export interface StatusCause {
  readonly reason?: string;
  readonly message?: string;
  readonly field?: string;
}

export interface StatusDetails {
  readonly name?: string;
  readonly group?: string;
  readonly kind?: string;
  readonly uid?: string;
  readonly causes?: readonly StatusCause[];
  readonly retryAfterSeconds?: number;
}

/** The response to a request that fails or has no object to return (meta/v1 Status). */
export interface Status {
  readonly kind: "Status";
  readonly apiVersion: "v1";
  readonly metadata: { readonly continue?: string };
  readonly status: "Success" | "Failure";
  readonly message?: string;
  /** A `StatusReason`, or another reason defined by the server. */
  readonly reason?: string;
  readonly details?: StatusDetails;
  readonly code: number;
}

/** An error with an API `Status`. The API server throws it to produce an error response. */
export class StatusError extends Error {
  override readonly name = "StatusError";
  readonly status: Status;
  constructor(status: Status, options?: ErrorOptions) {
    super(status.message ?? status.reason ?? `HTTP ${status.code}`, options);
    this.status = status;
  }
  /** HTTP status code. */
  get code(): number {
    return this.status.code;
  }
  get reason(): string {
    return this.status.reason ?? "";
  }
}
