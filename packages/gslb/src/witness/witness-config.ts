import type { Endpoint } from "@meridian/runtime";
import { EnvironmentReader, type ConfigProblem, type SettingOrigins } from "../config/environment-reader.ts";
import { parseHealthCheckConfig, type HealthCheckConfig } from "../config/health-check-config.ts";
import { parsePeers } from "../config/peer-addresses.ts";
import { canonicalName, hostNameProblem } from "../names/dns-name.ts";

/** The validated settings of a witness. */
export interface WitnessConfig {
  /** `MERIDIAN_WITNESS_ZONES`: the load-balanced zones. */
  readonly zones: readonly string[];
  /** `MERIDIAN_PEERS`: each cluster's DNS servers, by geo tag. */
  readonly clusters: ReadonlyMap<string, readonly Endpoint[]>;
  readonly healthChecks: HealthCheckConfig;
}

/** Reads a witness's settings, or reports every problem at once. */
export function parseWitnessConfig(
  environment: Readonly<Record<string, string | undefined>>,
  origins?: SettingOrigins,
): WitnessConfig | readonly ConfigProblem[] {
  const reader = new EnvironmentReader(environment, origins);
  const zones = reader.list("MERIDIAN_WITNESS_ZONES", "cloud.example.com");
  const isInvalid = (zone: string): boolean => !/^[\w.-]+$/.test(zone) || hostNameProblem(zone) !== undefined;
  for (const zone of zones.length === 0 ? [""] : zones.filter(isInvalid))
    reader.refuse(
      "MERIDIAN_WITNESS_ZONES",
      "list the load-balanced zones, for example cloud.example.com",
      zone,
    );
  const clusters = parsePeers(reader);
  if (!reader.isSet("MERIDIAN_PEERS"))
    reader.refuse(
      "MERIDIAN_PEERS",
      "list the clusters' DNS servers, for example eu=192.0.2.53,us=198.51.100.53",
    );
  const healthChecks = parseHealthCheckConfig(reader);
  if (reader.problems.length > 0) return reader.problems;
  return { zones: [...new Set(zones.map(canonicalName))], clusters, healthChecks };
}
