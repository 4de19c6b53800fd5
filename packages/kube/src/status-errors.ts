import { goQuote } from "./field-error.ts";
import { isStatusError } from "./status-error-checks.ts";
import {
  type Status,
  type StatusCause,
  type StatusDetails,
  type StatusReason,
  StatusError,
} from "./status.ts";

/** Identifies a resource in error messages. `group` is empty for the core group. */
export interface GroupResource {
  readonly group: string;
  readonly plural: string;
}

/** Identifies a kind in error messages. `group` is empty for the core group. */
export interface GroupKind {
  readonly group: string;
  readonly kind: string;
}

/** 404: the object does not exist. The message has the form `gslbs.k8gb.io "x" not found`. */
export function notFound(resource: GroupResource, name: string): StatusError {
  return failure(404, "NotFound", {
    message: `${resourceText(resource)} ${quote(name)} not found`,
    details: detailsOf(resource, name),
  });
}

/** 404: the server does not serve the path or resource. */
export function unknownPath(): StatusError {
  return failure(404, "NotFound", {
    message: "the server could not find the requested resource",
    details: {},
  });
}

/** 409: the name is already taken. Set `deleting` if the existing object is being deleted. */
export function alreadyExists(
  resource: GroupResource,
  name: string,
  options: { readonly deleting?: boolean } = {},
): StatusError {
  const text = `${resourceText(resource)} ${quote(name)} already exists`;
  return failure(409, "AlreadyExists", {
    message: options.deleting === true ? `object is being deleted: ${text}` : text,
    details: detailsOf(resource, name),
  });
}

/** 409: every name generated from a `generateName` prefix was taken. The client may retry. */
export function generateNameConflict(resource: GroupResource, name: string): StatusError {
  return failure(409, "AlreadyExists", {
    message: `${resourceText(resource)} ${quote(name)} already exists, the server was not able to generate a unique name for the object`,
    details: { ...detailsOf(resource, name), retryAfterSeconds: 1 },
  });
}

/** The error message for a write with a stale `resourceVersion`. */
export const staleObjectMessage: string =
  "the object has been modified; please apply your changes to the latest version and try again";

/** 409: a stale write or a failed precondition. The message defaults to `staleObjectMessage`. */
export function conflict(
  resource: GroupResource,
  name: string,
  message: string = staleObjectMessage,
): StatusError {
  return failure(409, "Conflict", {
    message: `Operation cannot be fulfilled on ${resourceText(resource)} ${quote(name)}: ${message}`,
    details: detailsOf(resource, name),
  });
}

/** 409: server-side apply conflicts with other field managers. Pass one `FieldManagerConflict` cause per field. */
export function applyConflict(causes: readonly StatusCause[], message: string): StatusError {
  return failure(409, "Conflict", { message, details: { causes } });
}

/** 422: the object failed validation. The message lists each distinct cause. */
export function invalid(kind: GroupKind, name: string, causes: readonly StatusCause[]): StatusError {
  const kindText = kind.group === "" ? kind.kind : `${kind.kind}.${kind.group}`;
  const list = causesText(causes);
  return failure(422, "Invalid", {
    message: `${kindText} ${quote(name)} is invalid${list === "" ? "" : `: ${list}`}`,
    details: { ...named(name), ...grouped(kind.group), kind: kind.kind, ...caused(causes) },
  });
}

/** 422 without a field path, for example when a JSON patch cannot be applied. */
export function unprocessable(message: string): StatusError {
  return failure(422, "Invalid", {
    message: `the server rejected our request due to an error in our request: ${message}`,
    details: { causes: [{ reason: "UnexpectedServerResponse", message }] },
  });
}

/** 400: the request is malformed. */
export function badRequest(message: string): StatusError {
  return failure(400, "BadRequest", { message });
}

/** 401: credentials are missing or invalid. The message deliberately gives no detail. */
export function unauthorized(): StatusError {
  return failure(401, "Unauthorized", { message: "Unauthorized" });
}

/**
 * 403: denied by admission or by a rule of the resource. The message has the form `gslbs.k8gb.io "x" is forbidden:
 * because`.
 */
export function forbidden(
  resource: GroupResource,
  name: string,
  because: string | { readonly message: string; readonly causes: readonly StatusCause[] },
): StatusError {
  const { message, causes } = typeof because === "string" ? { message: because, causes: [] } : because;
  const subject = resource.plural === "" ? "forbidden" : `${forbiddenSubject(resource, name)} is forbidden`;
  return failure(403, "Forbidden", {
    message: `${subject}: ${message}`,
    details: { ...detailsOf(resource, name), ...caused(causes) },
  });
}

/** The user and action that an authorization error describes. */
export type AccessAttempt =
  | {
      readonly user: string;
      readonly verb: string;
      readonly resource: GroupResource;
      readonly subresource?: string | undefined;
      readonly name?: string | undefined;
      readonly namespace?: string | undefined;
      readonly reason?: string | undefined;
    }
  | {
      readonly user: string;
      readonly verb: string;
      readonly path: string;
      readonly reason?: string | undefined;
    };

/** 403: the authorizer denied the request. */
export function accessDenied(attempt: AccessAttempt): StatusError {
  const reason = attempt.reason === undefined || attempt.reason === "" ? "" : `: ${attempt.reason}`;
  if ("path" in attempt) {
    const message = `User ${quote(attempt.user)} cannot ${attempt.verb} path ${quote(attempt.path)}${reason}`;
    return failure(403, "Forbidden", { message: `forbidden: ${message}`, details: {} });
  }
  const { resource, subresource, namespace } = attempt;
  const plural = subresource ? `${resource.plural}/${subresource}` : resource.plural;
  const where = namespace ? `in the namespace ${quote(namespace)}` : "at the cluster scope";
  return forbidden(
    resource,
    attempt.name ?? "",
    `User ${quote(attempt.user)} cannot ${attempt.verb} resource ${quote(plural)} in API group ${quote(resource.group)} ${where}${reason}`,
  );
}

/**
 * 403: the object cannot be created because its namespace is being deleted. Clients detect this by the
 * `NamespaceTerminating` cause.
 */
export function namespaceTerminating(resource: GroupResource, name: string, namespace: string): StatusError {
  return forbidden(resource, name, {
    message: `unable to create new content in namespace ${namespace} because it is being terminated`,
    causes: [
      {
        reason: "NamespaceTerminating",
        message: `namespace ${namespace} is being terminated`,
        field: "metadata.namespace",
      },
    ],
  });
}

/**
 * 410: the requested resource version was compacted. `continueToken` lets a paginated list resume at the latest
 * version.
 */
export function expired(message: string, options: { readonly continueToken?: string } = {}): StatusError {
  return failure(410, "Expired", { message, continueToken: options.continueToken });
}

/** 410: a watch starts at a resource version older than the oldest one retained. */
export function tooOldResourceVersion(asked: string, oldest: string): StatusError {
  return expired(`too old resource version: ${asked} (${oldest})`);
}

/** 504: the requested resource version is newer than the server's. */
export function tooLargeResourceVersion(
  asked: string,
  current: string,
  options: { readonly retryAfterSeconds?: number } = {},
): StatusError {
  return failure(504, "Timeout", {
    message: `Timeout: Too large resource version: ${asked}, current: ${current}`,
    details: {
      causes: [{ reason: "ResourceVersionTooLarge", message: "Too large resource version" }],
      retryAfterSeconds: options.retryAfterSeconds ?? 1,
    },
  });
}

/** 405: the resource does not support the verb. */
export function methodNotAllowed(resource: GroupResource, verb: string): StatusError {
  return failure(405, "MethodNotAllowed", {
    message: `${verb} is not supported on resources of kind ${quote(resourceText(resource))}`,
    details: detailsOf(resource, ""),
  });
}

/** 405: the path does not support the HTTP method. */
export function methodNotAllowedHere(): StatusError {
  return failure(405, "MethodNotAllowed", {
    message: "the server does not allow this method on the requested resource",
    details: {},
  });
}

/** 406: the server cannot produce any of the accepted media types. */
export function notAcceptable(supported: readonly string[]): StatusError {
  return failure(406, "NotAcceptable", {
    message: `only the following media types are accepted: ${supported.join(", ")}`,
  });
}

/** 415: the content type of the body or patch is not supported. */
export function unsupportedMediaType(supported: readonly string[]): StatusError {
  return failure(415, "UnsupportedMediaType", {
    message: `the body of the request was in an unknown format - accepted media types include: ${supported.join(", ")}`,
  });
}

/** 413: the body, the patch or the stored object is too large. */
export function requestEntityTooLarge(message: string): StatusError {
  return failure(413, "RequestEntityTooLarge", { message: `Request entity too large: ${message}` });
}

/** 429: the server is overloaded. The client should retry after `retryAfterSeconds`. */
export function tooManyRequests(message: string, retryAfterSeconds: number): StatusError {
  return failure(429, "TooManyRequests", { message, details: { retryAfterSeconds } });
}

/** 500: an internal server error. */
export function internalError(message: string, options?: ErrorOptions): StatusError {
  return failure(500, "InternalError", {
    message: `Internal error occurred: ${message}`,
    details: { causes: [{ message }] },
    options,
  });
}

/** 500: the operation could not be completed in time. The client should retry. */
export function serverTimeout(resource: GroupResource, verb: string): StatusError {
  return failure(500, "ServerTimeout", {
    message: `The ${verb} operation against ${resourceText(resource)} could not be completed at this time, please try again.`,
    details: { ...grouped(resource.group), kind: resource.plural, retryAfterSeconds: 2 },
  });
}

/** 503: the server is starting or shutting down. */
export function serviceUnavailable(message: string): StatusError {
  return failure(503, "ServiceUnavailable", { message });
}

/** 504: the request timed out. */
export function timeout(message: string, options: { readonly retryAfterSeconds?: number } = {}): StatusError {
  const { retryAfterSeconds } = options;
  return failure(504, "Timeout", {
    message: `Timeout: ${message}`,
    details: retryAfterSeconds === undefined ? undefined : { retryAfterSeconds },
  });
}

/** Returns the `Status` for a successful request that has no object to return. */
export function successStatus(details?: StatusDetails): Status {
  return {
    kind: "Status",
    apiVersion: "v1",
    metadata: {},
    status: "Success",
    ...(details === undefined ? {} : { details }),
    code: 200,
  };
}

/** Returns the `Status` of a status error, or a 500 InternalError for any other error. */
export function statusOf(error: unknown): Status {
  if (isStatusError(error)) return error.status;
  return internalError(error instanceof Error ? error.message : String(error)).status;
}

/** A small request can have tens of thousands of errors. */
const causesMax = 100;

/** Formats field errors as kube-apiserver does: without duplicates, and in brackets if there are several. Lists 100 at most. */
export function causesText(causes: readonly StatusCause[]): string {
  const texts = new Set(
    causes
      .slice(0, causesMax)
      .map((cause) => `${cause.field ?? "<nil>"}: ${cause.message ?? cause.reason ?? ""}`),
  );
  const list = causes.length > causesMax ? [...texts, `and ${causes.length - causesMax} more`] : [...texts];
  return list.length > 1 ? `[${list.join(", ")}]` : (list[0] ?? "");
}

interface FailureParts {
  readonly message: string;
  readonly details?: StatusDetails | undefined;
  readonly continueToken?: string | undefined;
  readonly options?: ErrorOptions | undefined;
}

function failure(code: number, reason: StatusReason, parts: FailureParts): StatusError {
  const status: Status = {
    kind: "Status",
    apiVersion: "v1",
    metadata: parts.continueToken === undefined ? {} : { continue: parts.continueToken },
    status: "Failure",
    message: parts.message,
    reason,
    ...(parts.details === undefined ? {} : { details: parts.details }),
    code,
  };
  return new StatusError(status, parts.options);
}

function resourceText(resource: GroupResource): string {
  return resource.group === "" ? resource.plural : `${resource.plural}.${resource.group}`;
}

function forbiddenSubject(resource: GroupResource, name: string): string {
  return name === "" ? resourceText(resource) : `${resourceText(resource)} ${quote(name)}`;
}

/** As in kube-apiserver, `details.kind` holds the resource's plural name in these errors. */
function detailsOf(resource: GroupResource, name: string): StatusDetails {
  return {
    ...named(name),
    ...grouped(resource.group),
    ...(resource.plural === "" ? {} : { kind: resource.plural }),
  };
}

const named = (name: string): { readonly name?: string } => (name === "" ? {} : { name });
const grouped = (group: string): { readonly group?: string } => (group === "" ? {} : { group });
const caused = (causes: readonly StatusCause[]): { readonly causes?: readonly StatusCause[] } =>
  causes.length === 0 ? {} : { causes };
const quote = goQuote;
