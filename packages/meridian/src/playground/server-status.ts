import { DnsClient } from "@meridian/dns";
import { formatEndpoint, type Runtime } from "@meridian/runtime";
import { isAlive } from "../data-folder/folder-lock.ts";
import type { FleetFile, FleetFileCluster } from "./fleet-file.ts";
import { playgroundZone } from "./fleet-layout.ts";
import { clusterClient } from "./open-fleet.ts";
import { probeApiServer, probeDnsServer, type ProbeResult } from "./probe.ts";

/** One process of the playground. */
export interface ServerStatus {
  readonly name: string;
  readonly pid: number;
  readonly alive: boolean;
  readonly dns: ProbeResult & { readonly at: string };
  readonly apiServer?: ProbeResult & { readonly at: string };
}

export function isReady({ alive, dns, apiServer }: ServerStatus): boolean {
  return alive && dns.ok && apiServer?.ok !== false;
}

export async function probeServers(runtime: Runtime, fleet: FleetFile): Promise<readonly ServerStatus[]> {
  await using dnsClient = new DnsClient(runtime);
  const probeDns = async (at: FleetFileCluster["dns"], zone: string): Promise<ServerStatus["dns"]> => ({
    at: formatEndpoint(at),
    ...(await probeDnsServer(dnsClient, { server: at, zone })),
  });
  const parent = async (): Promise<ServerStatus> => ({
    name: "parent",
    pid: fleet.parent.pid,
    alive: await isAlive({ pid: fleet.parent.pid }),
    dns: await probeDns(fleet.parent.dns, playgroundZone.parent),
  });
  const cluster = async (described: FleetFileCluster): Promise<ServerStatus> => {
    await using client = await clusterClient(runtime, described);
    const [dns, apiServer] = await Promise.all([probeDns(described.dns, fleet.zone), probeApiServer(client)]);
    const alive = await isAlive({ pid: described.pid });
    return {
      name: described.name,
      pid: described.pid,
      alive,
      dns,
      apiServer: { at: described.apiServer, ...apiServer },
    };
  };
  return await Promise.all([parent(), ...fleet.clusters.map(cluster)]);
}
