/** Codes of errors that are not request failures. A failed request rejects with an `ApiError`. */
export type ControllerErrorCode =
  /** The kubeconfig is unreadable or invalid, or refers to a missing context, cluster, user or file. The message names the field. */
  | "InvalidKubeconfig"
  /** The kubeconfig user has an auth provider other than `oidc`, or an exec plugin that needs a terminal when there is none. Use a non-interactive plugin, a token or a certificate. */
  | "UnsupportedCredential"
  /** A token or TLS file is missing or empty, or an exec plugin or OIDC refresh failed. Requests report it as the `cause` of an `ApiError`. */
  | "CredentialUnavailable"
  /** A reconcile, a cache sync, a shutdown, a streaming list or `waitFor` timed out. */
  | "DeadlineExceeded"
  /** A response is not valid Kubernetes JSON or protobuf. Check that the address points to an API server. */
  | "MalformedResponse"
  /** A stream ended in the middle of a document. Informers retry automatically. */
  | "TruncatedResponse"
  /** A document in a stream exceeds its size limit. Look for an oversized object. */
  | "ResponseTooLarge"
  /** The API server does not serve the kind or resource. Install its CRD. */
  | "UnknownKind"
  /** The informer already has an index with this name. */
  | "IndexConflict"
  /** The informer has no index with this name. Call `addIndex` first. */
  | "UnknownIndex"
  /** `waitForVersion` was called with an empty resource version. */
  | "NoVersion"
  /** The object already has a different controller. Choose another name or replace the owner reference in `mutate`. */
  | "AlreadyOwned"
  /** The owner is in another namespace or has no UID. */
  | "InvalidOwner"
  /** A reconcile threw `terminalError`. The key is not retried until the object changes. */
  | "Terminal"
  /** The leader election timings are unsafe. They must satisfy lease duration > renew deadline > 1.2 × retry period. */
  | "InvalidElection"
  /** The Lease was not renewed in time, or another candidate holds it. Exit and let the process be restarted. */
  | "LeadershipLost"
  /** `run` was called on a running informer or leader elector, or a second time on a controller. */
  | "AlreadyRunning";

/** An error other than a failed request. Match on `code`; `instanceof` fails across two copies of this package. */
export class ControllerError extends Error {
  override readonly name = "ControllerError";
  readonly code: ControllerErrorCode;
  constructor(code: ControllerErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
