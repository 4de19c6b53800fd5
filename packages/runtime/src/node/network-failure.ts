import { NetworkError, type NetworkErrorCode } from "../network.ts";

interface Diagnosis {
  readonly code: NetworkErrorCode;
  readonly remedy: string;
}

const closed: Diagnosis = { code: "Broken", remedy: "connection lost" };
const unreachable: Diagnosis = {
  code: "Unreachable",
  remedy: "host or network unreachable; check the address and routes",
};
const timeout: Diagnosis = {
  code: "Timeout",
  remedy: "timed out; check that the server is running and reachable",
};
const exhausted: Diagnosis = {
  code: "Unreachable",
  remedy: "out of system resources; raise the limits or retry later",
};

/** Keyed by Node's error code. */
const diagnoses: ReadonlyMap<string, Diagnosis> = new Map([
  [
    "EADDRINUSE",
    {
      code: "AddressInUse",
      remedy: "address already in use; stop the other listener or choose another port",
    },
  ],
  [
    "EADDRNOTAVAIL",
    { code: "AddressNotAvailable", remedy: "address not available; use an address of this host" },
  ],
  [
    "EACCES",
    {
      code: "PermissionDenied",
      remedy: "permission denied; use a port above 1023 or grant CAP_NET_BIND_SERVICE",
    },
  ],
  ["EPERM", { code: "PermissionDenied", remedy: "operation not permitted; check the firewall" }],
  ["ECONNREFUSED", { code: "Refused", remedy: "connection refused; check the address and port" }],
  ["EHOSTUNREACH", unreachable],
  ["ENETUNREACH", unreachable],
  ["EHOSTDOWN", unreachable],
  ["ENETDOWN", unreachable],
  ["EINVAL", { code: "Unreachable", remedy: "invalid address for this socket; check the IP family" }],
  ["EAFNOSUPPORT", { code: "Unreachable", remedy: "address family not supported; use another address" }],
  ["ENOTFOUND", { code: "Unreachable", remedy: "host not found; check the name" }],
  ["EAI_AGAIN", { code: "Unreachable", remedy: "name resolution failed; check the resolver" }],
  ["EMFILE", exhausted],
  ["ENFILE", exhausted],
  ["ENOBUFS", exhausted],
  ["ENOMEM", exhausted],
  ["ETIMEDOUT", timeout],
  ["ERR_HTTP2_PING_CANCEL", timeout],
  ["ECONNRESET", closed],
  ["ECONNABORTED", closed],
  ["EPIPE", closed],
  ["EPROTO", { code: "Broken", remedy: "protocol error; check the scheme and port" }],
]);

/**
 * Wraps a Node network error in a `NetworkError`, and returns an existing `NetworkError` unchanged.
 *
 * `attempt` describes the failed operation, e.g. `cannot listen on 127.0.0.1:53`.
 */
export function networkFailure(attempt: string, cause: unknown): NetworkError {
  if (cause instanceof NetworkError) return cause;
  const { code, remedy } = diagnose(cause);
  return new NetworkError(code, `${attempt}: ${remedy} (${describe(cause)})`, { cause });
}

function diagnose(cause: unknown): Diagnosis {
  const code = codeOf(cause);
  if (code === undefined) return closed;
  const diagnosis = diagnoses.get(code);
  if (diagnosis !== undefined) return diagnosis;
  if (isCertificateCode(code)) {
    return {
      code: "Broken",
      remedy: "certificate verification failed; check the CA and the certificate's names",
    };
  }
  return closed;
}

function codeOf(cause: unknown): string | undefined {
  if (cause instanceof AggregateError && cause.errors.length > 0) return codeOf(cause.errors[0]);
  if (cause instanceof Error && "code" in cause && typeof cause.code === "string") return cause.code;
  return undefined;
}

/** Matches OpenSSL's verification errors and Node's host name check. */
function isCertificateCode(code: string): boolean {
  return /CERT|SELF_SIGNED|UNABLE_TO|ERR_TLS_/.test(code);
}

function describe(cause: unknown): string {
  const code = codeOf(cause);
  if (!(cause instanceof Error)) return String(cause);
  return code === undefined || cause.message.includes(code) ? cause.message : `${code}: ${cause.message}`;
}
