/** Why a command failed. */
export type MeridianErrorCode =
  /** The command line is invalid; see `meridian COMMAND --help`. */
  | "Usage"
  /** Another process is using the data folder; run `meridian down --data DIR`, or choose another `--data`. */
  | "FolderLocked"
  /** The data folder is not writable; fix its permissions, or choose another `--data`. */
  | "FolderUnusable"
  /** Another program is listening on the port; find it with `ss -lntup`, or change `--port` or `--listen`. */
  | "PortTaken"
  /** A port below 1024 requires root; use `sudo` or a higher port. */
  | "PermissionDenied"
  /** The listen address is not assigned to this machine; choose another, or bring the loopback interface up. */
  | "AddressMissing"
  /** A server could not start, or a playground process exited or was not ready within 60 s; see `DIR/<name>/log`. */
  | "StartFailed"
  /** A configuration, zone, key, token, manifest or `fleet.json` file is unreadable or invalid; the message names it. */
  | "BadFile"
  /** The etcd prefix is empty, but the data folder has a local store; run `meridian apiserver migrate`, or choose another `--data`. */
  | "NotMigrated"
  /** No playground is running in the data folder, or it lacks the examples; run `meridian up`, or check `--data`. */
  | "NotRunning"
  /** An API server is unreachable or denied a request, or the operator would not accept the change; the message has the fix. */
  | "RequestFailed"
  /** The playground did not reach the expected state in time; see `meridian explain HOST` and the logs. */
  | "TimedOut";

/** A user-facing failure. Its message says what was attempted, with which values, and how to fix it. */
export class MeridianError extends Error {
  override readonly name = "MeridianError";
  readonly code: MeridianErrorCode;
  constructor(code: MeridianErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** The exit code for a failure: 2 for a usage error, otherwise 1. */
export function exitCodeOf(error: unknown): number {
  return error instanceof MeridianError && error.code === "Usage" ? 2 : 1;
}
