import { MeridianError, type MeridianErrorCode } from "../meridian-error.ts";

/** Keyed by error name and code, so that this module need not load the libraries that define the errors. */
const codes: Readonly<Record<string, MeridianErrorCode>> = {
  "NetworkError AddressInUse": "PortTaken",
  "NetworkError PermissionDenied": "PermissionDenied",
  "NetworkError AddressNotAvailable": "AddressMissing",
  "DnsServiceError BadFile": "BadFile",
  "DnsServiceError StartFailed": "StartFailed",
};

/** Converts a library error that has a matching `MeridianErrorCode`, keeping its message. Returns others unchanged. */
export function asMeridianError(error: unknown): unknown {
  if (!(error instanceof Error) || !("code" in error)) return error;
  const code = codes[`${error.name} ${String(error.code)}`];
  return code === undefined ? error : new MeridianError(code, error.message, { cause: error });
}
