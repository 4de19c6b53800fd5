import { canonicalName } from "../names/dns-name.ts";
import { parseServerAddress, type EnvironmentReader } from "./environment-reader.ts";

/** How to reach an Infoblox grid. Holds a password: never log it. */
export interface InfobloxConfig {
  readonly host: string;
  readonly port: number;
  readonly username: string;
  readonly password: string;
  readonly version: string;
  readonly requestTimeoutSeconds: number;
  readonly dnsView: string;
  /** `MERIDIAN_INFOBLOX_CA_FILE`: a PEM file of CAs to trust instead of the system's. */
  readonly caFile: string | undefined;
  /** `MERIDIAN_INFOBLOX_SERVER_NAME`: the name to verify in the grid's certificate instead of `host`. */
  readonly serverName?: string;
  /** `MERIDIAN_INFOBLOX_CERT_SHA256`: fingerprints of the accepted certificates. Replaces all other verification. */
  readonly pinnedSha256?: readonly string[];
  /** `MERIDIAN_INFOBLOX_IGNORE_OTHER_VIEWS`: do not check other views for a delegation of the same zone. */
  readonly ignoreOtherViews?: boolean;
}

/** Reads the `INFOBLOX_` variables. Call it only if `INFOBLOX_GRID_HOST` is set. */
export function parseInfobloxConfig(reader: EnvironmentReader): InfobloxConfig {
  const host = reader.text("INFOBLOX_GRID_HOST");
  if (!isHost(host))
    reader.refuse("INFOBLOX_GRID_HOST", "be a host name or an IPv4 address, for example 10.0.0.1");
  for (const variable of ["INFOBLOX_WAPI_USERNAME", "INFOBLOX_WAPI_PASSWORD"])
    if (!reader.isSet(variable)) reader.refuse(variable, "be set when INFOBLOX_GRID_HOST is set");
  return {
    host: canonicalName(host),
    port: reader.integer("INFOBLOX_WAPI_PORT", { fallback: 443, min: 1, max: 65_535 }),
    username: reader.text("INFOBLOX_WAPI_USERNAME"),
    password: reader.text("INFOBLOX_WAPI_PASSWORD"),
    version: reader.text("INFOBLOX_WAPI_VERSION", "v2"),
    requestTimeoutSeconds: reader.integer("INFOBLOX_HTTP_REQUEST_TIMEOUT", { fallback: 20, min: 1 }),
    dnsView: reader.text("INFOBLOX_DNS_VIEW", "default"),
    caFile: reader.text("MERIDIAN_INFOBLOX_CA_FILE") || undefined,
    ...parseVerification(reader),
    ...(reader.flag("MERIDIAN_INFOBLOX_IGNORE_OTHER_VIEWS", false) ? { ignoreOtherViews: true } : {}),
  };
}

function isHost(text: string): boolean {
  return !text.includes(":") && parseServerAddress(text, 443) !== undefined;
}

function parseVerification(reader: EnvironmentReader): Pick<InfobloxConfig, "serverName" | "pinnedSha256"> {
  const serverName = reader.text("MERIDIAN_INFOBLOX_SERVER_NAME");
  if (serverName !== "" && !isHost(serverName))
    reader.refuse("MERIDIAN_INFOBLOX_SERVER_NAME", "be a host name, for example www.infoblox.com");
  const variable = "MERIDIAN_INFOBLOX_CERT_SHA256";
  // The output of `openssl x509 -fingerprint -sha256` can be pasted whole.
  const pins = reader.list(variable, "3F:0A:...").map((pin) => pin.replace(/^sha256 fingerprint=|:/gi, ""));
  if (!pins.every((pin) => /^[0-9a-f]{64}$/i.test(pin)))
    reader.refuse(
      variable,
      "be a comma-separated list of SHA-256 fingerprints of 64 hex digits, with or without colons",
    );
  if (pins.length > 0 && reader.isSet("MERIDIAN_INFOBLOX_CA_FILE"))
    reader.refuse(
      "MERIDIAN_INFOBLOX_CA_FILE",
      `be unset when ${variable} is set, because fingerprints replace CA verification`,
    );
  return {
    ...(serverName === "" ? {} : { serverName: canonicalName(serverName) }),
    ...(pins.length === 0 ? {} : { pinnedSha256: pins }),
  };
}
