import { resolve } from "node:path";
import {
  readDnsConfigFile,
  resolveDnsSettings,
  workersMaxFor,
  type DnsSettings,
  type FileZoneSettings,
} from "@meridian/dns/service";
import { datapaths } from "@meridian/dns/service/node";
import type { Network } from "@meridian/runtime";
import { lastText, type Invocation, type OptionDefinition } from "../cli/command.ts";
import { parseEndpoint } from "../cli/endpoint-option.ts";
import { OptionReader } from "../cli/option-values.ts";
import { MeridianError } from "../meridian-error.ts";

export const zoneOptions: readonly OptionDefinition[] = [
  {
    name: "config",
    value: "FILE",
    group: "Zone options",
    help: "YAML configuration file with zones and server settings",
  },
  {
    name: "zone-file",
    value: "FILE",
    multiple: true,
    group: "Zone options",
    help: "Zone file in RFC 1035 format, instead of --config",
  },
  {
    name: "origin",
    value: "NAME",
    multiple: true,
    group: "Zone options",
    help: "Origin for a zone file without $ORIGIN; paired with the --zone-file options in order",
  },
];

/** The server options. Each overrides the same setting in the configuration file. */
export const servingOptions: readonly OptionDefinition[] = [
  {
    name: "listen",
    value: "ADDR:PORT",
    multiple: true,
    group: "Server options",
    help: "Address to listen on; [ADDR]:PORT for IPv6, :PORT for all addresses",
  },
  {
    name: "workers",
    value: "N",
    group: "Server options",
    help: "UDP worker threads per listen address",
    default: "CPU cores minus one, fewer under a low memory limit, at least 1",
  },
  {
    name: "datapath",
    value: "MODE",
    group: "Server options",
    help: "UDP datapath: mmsg (worker threads with recvmmsg, Linux only), dgram (main thread), or auto (mmsg if available)",
    default: "auto",
  },
  { name: "no-rate-limit", group: "Server options", help: "Disable response rate limiting" },
  {
    name: "metrics",
    value: "ADDR:PORT",
    group: "Server options",
    help: "Serve /metrics, /healthz and /readyz over HTTP",
    default: "off",
  },
  {
    name: "query-log",
    value: "FILE",
    group: "Server options",
    help: "Log queries as JSON lines; - means standard output",
    default: "off",
  },
];

/** Loads the settings. Each call reads the configuration file again. */
export type ReadDnsSettings = () => Promise<DnsSettings>;

/** Parses the options of `meridian dns` and `meridian dns check`. @throws MeridianError `Usage` */
export function parseDnsOptions(
  invocation: Invocation,
  needs: { readonly listen: boolean; readonly network: Pick<Network, "bindUdp"> },
): ReadDnsSettings {
  const reader = new OptionReader();
  const path = lastText(invocation, "config");
  const zones = parseZoneFiles(invocation, reader);
  const flags = parseServing(invocation, reader);
  if (path === undefined && zones.length === 0)
    reader.problem("--config FILE or --zone-file FILE is required");
  if (path !== undefined && zones.length > 0)
    reader.problem(
      "--zone-file cannot be combined with --config; list the file under zones in the configuration",
    );
  if (path === undefined && needs.listen && flags.listen === undefined)
    reader.problem("--listen ADDR:PORT is required, for example --listen 127.0.0.1:5300");
  reader.finish();
  return async () => {
    const config = path === undefined ? { zones } : await readDnsConfigFile(path);
    const settings = await resolveDnsSettings(needs.network, { ...config, ...flags });
    if (needs.listen && settings.listen.length === 0)
      throw new MeridianError("BadFile", `${path}: listen is required; set it, or use --listen ADDR:PORT`);
    return settings;
  };
}

function parseZoneFiles(invocation: Invocation, reader: OptionReader): readonly FileZoneSettings[] {
  const paths = invocation.text.get("zone-file") ?? [];
  const origins = invocation.text.get("origin") ?? [];
  if (origins.length > paths.length)
    reader.problem(`more --origin options (${origins.length}) than --zone-file options (${paths.length})`);
  return paths.map((path, at) => ({
    kind: "file",
    at: "--zone-file",
    file: { path, at: "--zone-file" },
    origin: origins[at]?.trim(),
    choices: [],
    transfers: [],
    notify: [],
  }));
}

function parseServing(
  invocation: Invocation,
  reader: OptionReader,
): Partial<Pick<DnsSettings, "listen" | "workers" | "datapath" | "metrics" | "queryLog" | "rateLimit">> {
  const listen = invocation.text.get("listen");
  const metrics = lastText(invocation, "metrics");
  const metricsAt =
    metrics === undefined
      ? undefined
      : parseEndpoint(metrics, reader, { option: "--metrics", wildcard: true });
  const queryLog = lastText(invocation, "query-log");
  const endpoints = listen?.flatMap((text) => parseEndpoint(text, reader, { wildcard: true }) ?? []);
  const workers = reader.integer(invocation, "workers", { min: 1, max: workersMaxFor(listen?.length ?? 1) });
  const datapath = reader.oneOf(lastText(invocation, "datapath"), "datapath", datapaths);
  return {
    ...(endpoints === undefined ? {} : { listen: endpoints }),
    ...(workers === undefined ? {} : { workers }),
    ...(datapath === undefined ? {} : { datapath }),
    ...(metricsAt === undefined ? {} : { metrics: metricsAt }),
    ...(queryLog === undefined ? {} : { queryLog: { path: queryLog === "-" ? "-" : resolve(queryLog) } }),
    ...(invocation.switches.has("no-rate-limit") ? { rateLimit: "off" } : {}),
  };
}
