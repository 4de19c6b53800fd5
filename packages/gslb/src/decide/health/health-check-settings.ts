import { parseBoolean, parseChoice, parseNumber, splitList } from "@meridian/runtime";
import { canonicalName, hostNameProblem } from "../../names/dns-name.ts";
import { parseSeconds, type AnnotationReader } from "../../policy/annotation-reader.ts";
import { healthCheckAnnotations as names } from "../../resources/gslb-annotations.ts";

const protocols = ["http", "https", "tcp"] as const;

/** An active check of this cluster's own addresses, with defaults applied. */
export interface HealthCheck {
  readonly protocol: "http" | "https" | "tcp";
  readonly port: number;
  /** Absent for `tcp`. */
  readonly http?: {
    readonly path: string;
    /** The Host header and TLS server name. Default: derived from each balanced host. */
    readonly host?: string;
    /** The accepted status codes, as inclusive ranges. */
    readonly statusCodes: readonly (readonly [from: number, to: number])[];
    /** Set only for `https`. */
    readonly verifyCertificate?: boolean;
  };
  readonly intervalSeconds: number;
  readonly timeoutSeconds: number;
  /** The number of consecutive passed probes that make an address healthy. */
  readonly rise: number;
  /** The number of consecutive failed probes that make an address unhealthy. */
  readonly fall: number;
}

export const thresholdMax = 10;
const pathLengthMax = 1024;
const statusRangesMax = 16;
/** The origin form of RFC 9112 §3.2.1. A leading `//` is excluded, because some servers read it as an authority. */
const originForm = /^\/(?!\/)(?:[\w\-.~!$&'()*+,;=:@/?]|%[\da-fA-F]{2})*$/;

/**
 * Reads a Gslb's check. An invalid timing falls back to its default. Any other invalid value turns the check off,
 * because a probe of the default port or path could fail and withdraw a healthy address.
 */
export function readHealthCheck(reader: AnnotationReader): HealthCheck | undefined {
  if (!reader.has(names.protocol)) {
    for (const name of Object.values(names))
      reader.forbid(name, `${names.protocol} is not set; set it to one of ${protocols.join(", ")}`);
    return undefined;
  }
  let isValid = true;
  const readEssential: AnnotationReader["read"] = (name, rule, parse) => {
    const value = reader.read(name, `${rule}; the health check is off until this is fixed`, parse);
    if (value === undefined && reader.has(name)) isValid = false;
    return value;
  };
  const protocol = readEssential(names.protocol, `one of ${protocols.join(", ")}`, (text) =>
    parseChoice(text, protocols),
  );
  if (protocol === undefined) return undefined;

  const port = readEssential(names.port, "a port number from 1 to 65535", (text) =>
    parseNumber(text, { min: 1, max: 65_535 }),
  );
  const inapplicable = {
    https: [],
    http: [names.verifyCertificate],
    tcp: [names.path, names.host, names.statusCodes, names.verifyCertificate],
  }[protocol];
  for (const name of inapplicable) reader.forbid(name, `it does not apply to ${protocol} checks; remove it`);
  const http = protocol === "tcp" ? undefined : readHttp(readEssential, protocol);
  const timing = readTiming(reader);
  if (protocol !== "tcp")
    return isValid
      ? { protocol, port: port ?? (protocol === "https" ? 443 : 80), ...(http && { http }), ...timing }
      : undefined;
  if (!reader.has(names.port)) reader.forbid(names.protocol, `tcp requires ${names.port}; add it`);
  return port === undefined ? undefined : { protocol, port, ...timing };
}

/** The check of one balanced host. A wildcard is not a valid Host header, so a name that it covers is used. */
export function checkOfHost(check: HealthCheck, balancedHost: string): HealthCheck {
  if (check.http === undefined || check.http.host !== undefined) return check;
  const host = canonicalName(balancedHost).replace(/^\*/, "health-check");
  return { ...check, http: { ...check.http, host } };
}

/** Names a check in a message, for example `HTTPS check of /healthz on port 443`. */
export function checkText({ protocol, port, http }: HealthCheck): string {
  return `${protocol.toUpperCase()} check${http === undefined ? "" : ` of ${http.path}`} on port ${port}`;
}

function readHttp(read: AnnotationReader["read"], protocol: "http" | "https"): HealthCheck["http"] {
  const path = read(
    names.path,
    `a percent-encoded path of up to ${pathLengthMax} characters that starts with one slash, for example /healthz`,
    (text) => (text.length <= pathLengthMax && originForm.test(text) ? text : undefined),
  );
  const host = read(
    names.host,
    "a host name without a port or wildcard, for example app.example.com",
    (text) =>
      /^[\w.-]+$/.test(text) && hostNameProblem(text) === undefined ? canonicalName(text) : undefined,
  );
  const statusCodes = read(
    names.statusCodes,
    `a comma-separated list of up to ${statusRangesMax} codes or ranges from 200 to 599, for example 200-299,401`,
    parseStatusCodes,
  );
  return {
    path: path ?? "/",
    ...(host !== undefined && { host }),
    statusCodes: statusCodes ?? [[200, 399]],
    ...(protocol === "https" && {
      verifyCertificate: read(names.verifyCertificate, '"true" or "false"', parseBoolean) ?? true,
    }),
  };
}

function readTiming(
  reader: AnnotationReader,
): Pick<HealthCheck, "intervalSeconds" | "timeoutSeconds" | "rise" | "fall"> {
  const interval = reader.read(names.interval, "a duration from 1s to 5m, for example 10s", (text) =>
    parseSeconds(text, { min: 1, max: 300, whole: false }),
  );
  const timeout = reader.read(names.timeout, "a duration from 100ms to 10s, for example 2s", (text) =>
    parseSeconds(text, { min: 0.1, max: 10, whole: false }),
  );
  const threshold = (name: string): number | undefined =>
    reader.read(name, `a number of probes from 1 to ${thresholdMax}`, (text) =>
      parseNumber(text, { min: 1, max: thresholdMax }),
    );
  return {
    intervalSeconds: interval ?? 5,
    timeoutSeconds: timeout ?? 2,
    rise: threshold(names.rise) ?? 2,
    fall: threshold(names.fall) ?? 3,
  };
}

function parseStatusCodes(text: string): readonly (readonly [number, number])[] | undefined {
  const ranges: (readonly [number, number])[] = [];
  for (const item of splitList(text)) {
    const [, from, to = from] = /^([2-5]\d\d)(?:\s*-\s*([2-5]\d\d))?$/.exec(item) ?? [];
    if (from === undefined || Number(to) < Number(from)) return undefined;
    ranges.push([Number(from), Number(to)]);
  }
  return ranges.length === 0 || ranges.length > statusRangesMax ? undefined : ranges;
}
