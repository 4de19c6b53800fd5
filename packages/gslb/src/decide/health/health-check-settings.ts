import { parseBoolean, parseChoice, parseNumber, splitList } from "@meridian/runtime";
import * as v from "valibot";
import { canonicalName, hostNameProblem } from "../../names/dns-name.ts";
import { parseSeconds, type AnnotationReader } from "../../policy/annotation-reader.ts";
import { healthCheckAnnotations as names } from "../../resources/gslb-annotations.ts";
import { omitUndefined } from "../../resources/omit-undefined.ts";
import { finite, objectOf, type Schema } from "../../resources/stored-json.ts";
import { headersRule, parseHeaders } from "./request-headers.ts";

const protocols = ["http", "https", "tcp", "grpc", "grpcs"] as const;
type ProtocolName = (typeof protocols)[number];

/** Probe options that the administrator must allow, because they let a tenant send or learn more. */
export const restrictedOptions = ["headers", "body", "proxy-protocol"] as const;
export type RestrictedOption = (typeof restrictedOptions)[number];

/** An active check of this cluster's own addresses, with defaults applied. */
export interface HealthCheck {
  /** A gRPC check is `http` or `https` with `http.grpcService`, which released versions can still read. */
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
    /** Further request headers. The values never leave this process, except in its own probes. */
    readonly headers?: readonly (readonly [name: string, value: string])[];
    /** Text that the response body must contain. */
    readonly body?: string;
    /** Set for a gRPC health check. Empty for the server as a whole. */
    readonly grpcService?: string;
  };
  /** The version of the PROXY protocol header that each connection starts with. */
  readonly proxyProtocol?: "v1" | "v2";
  /** True if peers and witnesses probe the addresses too. */
  readonly isFromOutside?: boolean;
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
const bodyLengthMax = 256;
const hostPattern = /^[\w.-]{1,254}$/;
const grpcServicePattern = /^[\x20-\x7e]{0,127}$/;
const grpcHealthPath = "/grpc.health.v1.Health/Check";

const inapplicable: Readonly<Record<ProtocolName, readonly string[]>> = {
  http: [names.service, names.verifyCertificate],
  https: [names.service],
  grpc: [names.path, names.statusCodes, names.body, names.verifyCertificate],
  grpcs: [names.path, names.statusCodes, names.body],
  tcp: [
    names.path,
    names.host,
    names.statusCodes,
    names.verifyCertificate,
    names.headers,
    names.body,
    names.service,
  ],
};
/** The origin form of RFC 9112 §3.2.1. A leading `//` is excluded, because some servers read it as an authority. */
const originForm = /^\/(?!\/)(?:[\w\-.~!$&'()*+,;=:@/?]|%[\da-fA-F]{2})*$/;

/**
 * Reads a Gslb's check. An invalid timing falls back to its default. Any other invalid value turns the check off,
 * because a probe of the default port or path could fail and withdraw a healthy address.
 */
export function readHealthCheck(reader: AnnotationReader): HealthCheck | undefined {
  if (!reader.has(names.protocol)) {
    for (const name of Object.values(names))
      if (reader.has(name))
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
  for (const name of inapplicable[protocol])
    reader.forbid(name, `it does not apply to ${protocol} checks; remove it`);
  const http = protocol === "tcp" ? undefined : readHttp(readEssential, protocol);
  const proxyProtocol = readEssential(names.proxyProtocol, "v1 or v2", (text) =>
    parseChoice(text, ["v1", "v2"] as const),
  );
  const isFromOutside = reader.read(names.fromOutside, '"true" or "false"', parseBoolean);
  const options = {
    ...(http && { http }),
    ...(proxyProtocol && { proxyProtocol }),
    ...(isFromOutside === true && { isFromOutside }),
    ...readTiming(reader),
  };
  if (protocol === "tcp" && !reader.has(names.port))
    reader.forbid(names.protocol, `tcp requires ${names.port}; add it`);
  if (!isValid) return undefined;
  if (protocol === "tcp") return port === undefined ? undefined : { protocol, port, ...options };
  return hasTls(protocol)
    ? { protocol: "https", port: port ?? 443, ...options }
    : { protocol: "http", port: port ?? 80, ...options };
}

function hasTls(protocol: ProtocolName): boolean {
  return protocol === "https" || protocol === "grpcs";
}

export function restrictedOptionsOf({ http, proxyProtocol }: HealthCheck): readonly RestrictedOption[] {
  const values = { headers: http?.headers, body: http?.body, "proxy-protocol": proxyProtocol };
  return restrictedOptions.filter((option) => values[option] !== undefined);
}

/** The check as it may be shown or stored. */
export function withoutHeaderValues(check: HealthCheck): HealthCheck {
  const { http } = check;
  if (http?.headers === undefined) return check;
  return { ...check, http: { ...http, headers: http.headers.map(([name]) => [name, ""]) } };
}

/** The check of one balanced host. A wildcard is not a valid Host header, so a name that it covers is used. */
export function checkOfHost(check: HealthCheck, balancedHost: string): HealthCheck {
  if (check.http === undefined || check.http.host !== undefined) return check;
  const host = canonicalName(balancedHost).replace(/^\*/, "health-check");
  return { ...check, http: { ...check.http, host } };
}

/** Names a check in a message, for example `HTTPS check of /healthz on port 443`. */
export function checkText({ protocol, port, http }: HealthCheck): string {
  if (http?.grpcService !== undefined)
    return `gRPC check${http.grpcService && ` of ${http.grpcService}`} on port ${port}`;
  return `${protocol.toUpperCase()} check${http === undefined ? "" : ` of ${http.path}`} on port ${port}`;
}

function readHttp(readAny: AnnotationReader["read"], protocol: ProtocolName): HealthCheck["http"] {
  const read: AnnotationReader["read"] = (name, rule, parse) =>
    inapplicable[protocol].includes(name) ? undefined : readAny(name, rule, parse);
  const path = read(
    names.path,
    `a percent-encoded path of up to ${pathLengthMax} characters that starts with one slash, for example /healthz`,
    (text) => (text.length <= pathLengthMax && originForm.test(text) ? text : undefined),
  );
  const host = read(
    names.host,
    "a host name without a port or wildcard, for example app.example.com",
    (text) =>
      hostPattern.test(text) && hostNameProblem(text) === undefined ? canonicalName(text) : undefined,
  );
  const statusCodes = read(
    names.statusCodes,
    `a comma-separated list of up to ${statusRangesMax} codes or ranges from 200 to 599, for example 200-299,401`,
    parseStatusCodes,
  );
  const verifyCertificate = read(names.verifyCertificate, '"true" or "false"', parseBoolean) ?? true;
  const headers = read(names.headers, headersRule, parseHeaders);
  const body = read(names.body, `text of up to ${bodyLengthMax} characters`, (text) =>
    text.length <= bodyLengthMax ? text : undefined,
  );
  const grpcService = read(
    names.service,
    "a service name of up to 127 ASCII characters, for example shop.Cart",
    (text) => (grpcServicePattern.test(text) ? text : undefined),
  );
  const isGrpc = protocol === "grpc" || protocol === "grpcs";
  return {
    path: path ?? (isGrpc ? grpcHealthPath : "/"),
    statusCodes: statusCodes ?? [[200, isGrpc ? 200 : 399]],
    ...omitUndefined({ host, headers, body }),
    ...(hasTls(protocol) && { verifyCertificate }),
    ...(isGrpc && { grpcService: grpcService ?? "" }),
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

const between = (min: number, max: number): Schema<number> =>
  v.pipe(v.number(), v.minValue(min), v.maxValue(max));

/** Applies the limits of the annotations to a check that was stored, or that a peer has sent. */
export const healthCheckSchema: Schema<HealthCheck> = objectOf<HealthCheck>({
  protocol: v.picklist(["http", "https", "tcp"]),
  port: v.pipe(between(1, 65_535), v.integer()),
  http: v.optional(
    objectOf<NonNullable<HealthCheck["http"]>>({
      path: v.pipe(v.string(), v.maxLength(pathLengthMax), v.regex(originForm)),
      host: v.optional(v.pipe(v.string(), v.regex(hostPattern))),
      statusCodes: v.array(v.strictTuple([finite, finite])),
      verifyCertificate: v.optional(v.boolean()),
      headers: v.optional(v.array(v.strictTuple([v.string(), v.literal("")]))),
      body: v.optional(v.pipe(v.string(), v.maxLength(bodyLengthMax))),
      grpcService: v.optional(v.pipe(v.string(), v.regex(grpcServicePattern))),
    }),
  ),
  proxyProtocol: v.optional(v.picklist(["v1", "v2"])),
  isFromOutside: v.optional(v.boolean()),
  intervalSeconds: between(1, 300),
  timeoutSeconds: between(0.1, 10),
  rise: between(1, thresholdMax),
  fall: between(1, thresholdMax),
});
