import type { Endpoint } from "@meridian/runtime";
import {
  rateLimitRanges,
  tcpLimitRanges,
  type GeoSettings,
  type OptionRange,
  type RateLimitOptions,
  type TcpLimits,
} from "../../index.ts";
import { datapaths } from "../node/open-datapath.ts";
import { ConfigDocument, type ConfigValue } from "./config-document.ts";
import type { DnsSettings, KeySettings, NamedFile, QueryLogSettings, TlsSettings } from "./dns-settings.ts";
import { readZones } from "./read-zone-settings.ts";

/** The settings in a configuration file. Flags and defaults supply the rest. */
export type DnsConfig = Partial<Omit<DnsSettings, "zones">> & Pick<DnsSettings, "zones">;

/** The parsed settings, or one line per error with its file, line number and key. */
export type DnsConfigResult =
  | { readonly config: DnsConfig; readonly problems?: undefined }
  | { readonly config?: undefined; readonly problems: readonly string[] };

const rootKeys = [
  "listen",
  "workers",
  "datapath",
  "udpPayloadBytes",
  "version",
  "serverId",
  "ednsSubnet",
  "proxies",
  "tcp",
  "transfersIn",
  "primaryZones",
  "rateLimit",
  "cookies",
  "tls",
  "https",
  "metrics",
  "queryLog",
  "geo",
  "keys",
  "zones",
];
export const threadsMax = 64;
const memoryRanges = { memoryMiB: { min: 1, max: 2 ** 24 } };
const transfersInRanges = {
  ...memoryRanges,
  recordsMax: { min: 3, max: Number.MAX_SAFE_INTEGER },
  octetsMax: { min: 512, max: Number.MAX_SAFE_INTEGER },
};

/** Parses a configuration file. Relative paths in it are resolved against `folder`. */
export function readDnsConfig(
  text: string | Uint8Array,
  { file, folder }: { readonly file: string; readonly folder: string },
): DnsConfigResult {
  const source = new ConfigDocument(text, { file, folder });
  if (source.problems.length > 0) return { problems: source.problems };
  const config = readRoot(source.root);
  return source.problems.length > 0 ? { problems: source.problems } : { config };
}

function readRoot(root: ConfigValue): DnsConfig {
  const fields = root.fields(rootKeys);
  const read = <T>(key: string, reader: (value: ConfigValue) => T | undefined): T | undefined => {
    const value = fields.get(key);
    return value === undefined ? undefined : reader(value);
  };
  const tls = read("tls", readTls);
  const https = read("https", readHttps);
  if (https !== undefined && !fields.has("tls"))
    fields.get("https")?.problem("requires a certificate; set tls.certificate and tls.privateKey");
  const cookies = read("cookies", readCookies);
  const all: { readonly [Key in keyof DnsConfig]: DnsConfig[Key] | undefined } = {
    listen: read("listen", readEndpoints),
    workers: read("workers", (value) => value.number({ min: 1, max: threadsMax })),
    datapath: read("datapath", (value) => value.oneOf(datapaths)),
    answers: defined({
      udpPayloadBytesMax: read("udpPayloadBytes", (value) => value.number({ min: 512, max: 4096 })),
      version: read("version", (value) => value.text()),
      serverId: read("serverId", (value) => value.text()),
      badCookie: cookies?.badCookie,
      ednsSubnet: read("ednsSubnet", (value) => value.boolean()),
    }),
    proxies: read("proxies", (value) => value.items().flatMap((item) => item.network() ?? [])),
    tcp: read("tcp", readTcp),
    transfersIn: read("transfersIn", (value) => readOptions(value, transfersInRanges)),
    primaryZones: read("primaryZones", (value) => readOptions(value, memoryRanges)),
    rateLimit: read("rateLimit", readRateLimit),
    cookieSecrets: cookies?.secrets,
    tls,
    https,
    metrics: read("metrics", (value) => {
      const listen = value.fields(["listen"]).get("listen");
      return listen === undefined
        ? value.problem("listen is required, for example 127.0.0.1:9153")
        : listen.endpoint({ wildcard: true });
    }),
    queryLog: read("queryLog", readQueryLog),
    geo: read("geo", readGeo),
    keys: read("keys", (value) => value.items().flatMap((item) => readKey(item) ?? [])),
    zones: read("zones", readZones) ?? [],
  };
  if (!fields.has("zones")) root.problem("zones is required; list at least one zone");
  return defined(all) as DnsConfig;
}

/** Drops undefined fields, so that they do not override defaults. */
function defined<T extends object>(fields: T): { [Key in keyof T]?: Exclude<T[Key], undefined> } {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as {
    [Key in keyof T]?: Exclude<T[Key], undefined>;
  };
}

function readEndpoints(value: ConfigValue): readonly Endpoint[] {
  return value.items().flatMap((item) => item.endpoint({ wildcard: true }) ?? []);
}

function readTcp(value: ConfigValue): TcpLimits {
  return readOptions(value, tcpLimitRanges);
}

function readRateLimit(value: ConfigValue): RateLimitOptions | "off" {
  return value.isOff() ? "off" : readOptions(value, rateLimitRanges);
}

function readOptions(value: ConfigValue, ranges: Readonly<Record<string, OptionRange>>): object {
  const fields = value.fields(Object.keys(ranges));
  return Object.fromEntries(
    Object.entries(ranges).flatMap(([key, range]) => {
      const option = range === "boolean" ? fields.get(key)?.boolean() : fields.get(key)?.number(range);
      return option === undefined ? [] : [[key, option]];
    }),
  );
}

function readCookies(value: ConfigValue): {
  readonly secrets?: NamedFile | undefined;
  readonly badCookie?: "answer" | "refuse" | undefined;
} {
  const fields = value.fields(["secretsFile", "badCookie"]);
  const secrets = fields.get("secretsFile");
  return {
    secrets: secrets?.file(),
    badCookie: fields.get("badCookie")?.oneOf(["answer", "refuse"]),
  };
}

function readTls(value: ConfigValue): TlsSettings | undefined {
  const fields = value.fields(["certificate", "privateKey", "listen"]);
  const [certificate, privateKey] = ["certificate", "privateKey"].map((key) => {
    const name = fields.get(key);
    return name === undefined ? value.problem(`${key} is required (the path of a PEM file)`) : name.file();
  });
  const listen = fields.get("listen");
  if (certificate === undefined || privateKey === undefined) return undefined;
  return { certificate, privateKey, listen: listen === undefined ? [] : readEndpoints(listen) };
}

function readHttps(value: ConfigValue): DnsSettings["https"] {
  const fields = value.fields(["listen", "path"]);
  const listen = fields.get("listen");
  if (listen === undefined) return value.problem("listen is required, for example [0.0.0.0:443]");
  const path = fields.get("path")?.text();
  if (path !== undefined && !path.startsWith("/"))
    fields.get("path")?.problem("must start with /, for example /dns-query");
  return { listen: readEndpoints(listen), ...(path === undefined ? {} : { path }) };
}

function readQueryLog(value: ConfigValue): QueryLogSettings | undefined {
  const fields = value.fields(["file", "format", "rate"]);
  const file = fields.get("file");
  const path = file?.text() === "-" ? "-" : file?.file()?.path;
  if (path === undefined)
    return fields.has("file")
      ? undefined
      : value.problem("file is required (a path, or - for standard output)");
  const format = fields.get("format")?.oneOf(["json", "text"]);
  const rate = fields.get("rate")?.number({ min: 0.000_001, max: 1, whole: false });
  return { path, ...defined({ format, rate }) };
}

function readGeo(value: ConfigValue): GeoSettings | undefined {
  const fields = value.fields(["database", "fields", "map", "resolvers", "pollSeconds"]);
  if (!fields.has("database") && !fields.has("map"))
    return value.problem("at least one of database (a MaxMind DB file) and map is required");
  const dotted = fields.get("fields");
  for (const item of dotted?.items() ?? []) {
    const text = item.text();
    if (text !== undefined && !/^[^.\s]+(\.[^.\s]+)*$/.test(text))
      item.problem("must be a dotted path, for example country.iso_code");
  }
  return defined({
    database: fields.get("database")?.file()?.path,
    map: fields.get("map")?.file()?.path,
    fields: dotted?.texts(),
    resolvers: fields
      .get("resolvers")
      ?.items()
      .flatMap((item) => item.network() ?? []),
    pollSeconds: fields.get("pollSeconds")?.number({ min: 0.1, max: 86_400, whole: false }),
  }) as GeoSettings;
}

function readKey(value: ConfigValue): KeySettings | undefined {
  const fields = value.fields(["file", "name", "algorithm", "secret", "secretFile"]);
  const file = fields.get("file");
  if (file !== undefined) {
    if (fields.size > 1)
      return value.problem(
        "file cannot be combined with other fields; the key file contains the name, algorithm and secret",
      );
    const named = file.file();
    return named && { kind: "file", file: named };
  }
  const secretFile = fields.get("secretFile");
  if (fields.has("secret") === (secretFile !== undefined))
    return value.problem(
      "exactly one of secret, secretFile and file (a key file in tsig-keygen format) is required",
    );
  const name = fields.get("name")?.text();
  const algorithm = fields.has("algorithm") ? fields.get("algorithm")?.text() : "hmac-sha256";
  const secret = secretFile === undefined ? fields.get("secret")?.text() : secretFile.file();
  if (!fields.has("name")) return value.problem("name is required");
  if (name === undefined || algorithm === undefined || secret === undefined) return undefined;
  return { kind: "named", at: value.at, name, algorithm, secret };
}
