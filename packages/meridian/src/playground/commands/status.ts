import { DnsClient } from "@meridian/dns";
import { formatEndpoint, silentLogger, type Runtime } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { commandGroups, type Command } from "../../cli/command.ts";
import { textTable } from "../../cli/text-table.ts";
import { drainTable } from "../../drain/drain-table.ts";
import { readPlaygroundDrains } from "../../drain/open-drain-fleet.ts";
import { isAlive } from "../../data-folder/folder-lock.ts";
import type { FleetFile, FleetFileCluster } from "../fleet-file.ts";
import { playgroundZone } from "../fleet-layout.ts";
import { clusterClient, openFleet } from "../open-fleet.ts";
import { probeApiServer, probeDnsServer, type ProbeResult } from "../probe.ts";
import { dataFolder, dataOption } from "./data-option.ts";

interface ServerStatus {
  readonly name: string;
  readonly pid: number;
  readonly alive: boolean;
  readonly dns: ProbeResult & { readonly at: string };
  readonly apiServer?: ProbeResult & { readonly at: string };
}

export const statusCommand: Command = {
  words: ["status"],
  positionals: [],
  group: commandGroups.playground,
  summary: "Check that the playground's servers are ready",
  details: [
    "Queries every DNS server and API server, and prints each one's process ID, address and state. Active drains are listed below them.",
  ],
  examples: [
    { description: "Check the playground in ./.meridian", command: "meridian status" },
    {
      description: "Wait in a script until the playground is ready",
      command: "until meridian status > /dev/null 2>&1; do sleep 1; done",
    },
  ],
  exitCodes: { 0: "All servers are ready", 1: "A server is not ready, or no playground is running" },
  docs: ["docs/playground.md"],
  options: [dataOption],
  async run(invocation, terminal) {
    const folder = dataFolder(invocation);
    const fleet = await openFleet(folder);
    const runtime = nodeRuntime({ dataFolder: folder, log: silentLogger });
    const [servers, drains] = await Promise.all([probeServers(runtime, fleet), drainLines(runtime, fleet)]);
    const rows = servers.map((server) => [
      server.name,
      `${server.pid}${server.alive ? "" : " (exited)"}`,
      `${server.dns.at} ${server.dns.detail}`,
      server.apiServer === undefined ? "" : `${server.apiServer.at} ${server.apiServer.detail}`,
    ]);
    for (const line of textTable([["NAME", "PID", "DNS SERVER", "API SERVER"], ...rows], ""))
      terminal.print(line);
    for (const line of drains) terminal.print(line);
    const allReady = servers.every(
      (server) => server.alive && server.dns.ok && server.apiServer?.ok !== false,
    );
    return allReady && (await isAlive({ pid: fleet.pid })) ? 0 : 1;
  },
};

async function drainLines(runtime: Runtime, fleet: FleetFile): Promise<readonly string[]> {
  return drainTable(await readPlaygroundDrains(runtime, fleet), runtime.clock.now());
}

async function probeServers(runtime: Runtime, fleet: FleetFile): Promise<readonly ServerStatus[]> {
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
