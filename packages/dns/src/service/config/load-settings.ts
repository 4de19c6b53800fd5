import { availableParallelism } from "node:os";
import { dirname, resolve } from "node:path";
import { systemCodeOf, type Network } from "@meridian/runtime";
import { readInputFile } from "@meridian/runtime/node";
import { expandWildcards } from "../node/listen-endpoint.ts";
import { processMemory } from "../node/process-memory.ts";
import { DnsServiceError } from "../service-error.ts";
import { defaultWorkers } from "../zones/zone-memory.ts";
import type { DnsSettings } from "./dns-settings.ts";
import { readDnsConfig, threadsMax, type DnsConfig } from "./read-dns-config.ts";

/** Reads and validates a configuration file. @throws DnsServiceError `BadFile` with one line per problem */
export async function readDnsConfigFile(path: string): Promise<DnsConfig> {
  let text: Uint8Array;
  try {
    text = await readInputFile(path);
  } catch (error) {
    throw new DnsServiceError("BadFile", `cannot read ${path} (${systemCodeOf(error)}); check --config`, {
      cause: error,
    });
  }
  const { config, problems } = readDnsConfig(text, { file: path, folder: dirname(resolve(path)) });
  if (config === undefined) throw new DnsServiceError("BadFile", problems.join("\n"));
  return config;
}

const defaults = {
  datapath: "auto",
  answers: {},
  proxies: [],
  tcp: {},
  rateLimit: {},
  keys: [],
} as const;

/** Applies the defaults and expands wildcard listen addresses. */
export async function resolveDnsSettings(
  network: Pick<Network, "bindUdp">,
  config: DnsConfig,
): Promise<DnsSettings> {
  const listen = await expandWildcards(network, config.listen ?? []);
  const machine = { cores: availableParallelism(), limitBytes: processMemory().limitBytes };
  const workers = config.workers ?? defaultWorkers(machine, listen.length);
  return { ...defaults, ...config, listen, workers: Math.min(workersMaxFor(listen.length), workers) };
}

/** The maximum number of UDP worker threads per listen address. */
export function workersMaxFor(endpoints: number): number {
  return Math.max(1, Math.floor(threadsMax / Math.max(1, endpoints)));
}
