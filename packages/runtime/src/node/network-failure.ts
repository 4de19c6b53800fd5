import type { NetworkErrorCode } from "../network.ts";
import { NetworkError } from "../network.ts";

interface Meaning {
  readonly code: NetworkErrorCode;
  readonly remedy: string;
}

const closed: Meaning = { code: "Broken", remedy: "connection lost" };
const unreachable: Meaning = {
  code: "Unreachable",
  remedy: "host or network unreachable; check the address and routes",
};
const timeout: Meaning = {
  code: "Timeout",
  remedy: "timed out; check that the server is running and reachable",
};
const exhausted: Meaning = {
  code: "Unreachable",
  remedy: "out of system resources; raise the limits or retry later",
};

/** What the errors of Node mean, by their code. */
const meanings: ReadonlyMap<string, Meaning> = new Map([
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
 * Turns an error of Node's network into a `NetworkError`.
 *
 * `attempt` says what was tried and with which values, e.g. `cannot listen on 127.0.0.1:53`. A `NetworkError` stays
 * as it is.
 */
export function networkFailure(attempt: string, cause: unknown): NetworkError {
  if (cause instanceof NetworkError) return cause;
  const { code, remedy } = meaningOf(cause);
  return new NetworkError(code, `${attempt}: ${remedy} (${describe(cause)})`, { cause });
}

function meaningOf(cause: unknown): Meaning {
  const code = codeOf(cause);
  if (code === undefined) return closed;
  const meaning = meanings.get(code);
  if (meaning !== undefined) return meaning;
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

/** OpenSSL's verification results, and Node's own check of the names. */
function isCertificateCode(code: string): boolean {
  return /CERT|SELF_SIGNED|UNABLE_TO|ERR_TLS_/.test(code);
}

function describe(cause: unknown): string {
  const code = codeOf(cause);
  if (!(cause instanceof Error)) return String(cause);
  return code === undefined || cause.message.includes(code) ? cause.message : `${code}: ${cause.message}`;
}
