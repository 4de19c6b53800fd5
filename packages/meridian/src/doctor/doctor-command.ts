import { setMaxListeners } from "node:events";
import { DnsClient } from "@meridian/dns";
import { ClosingStack, silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { commandSummaries } from "../cli/command-summaries.ts";
import type { Command } from "../cli/command.ts";
import { jsonLines } from "../cli/json-lines.ts";
import { openClusters } from "../clusters/open-clusters.ts";
import { doctorOptions, parseDoctorOptions } from "./doctor-options.ts";
import { runFleetChecks, runZoneChecks } from "./run-checks.ts";
import { hasIpv6, resolveServer, systemResolvers } from "./local-network.ts";
import { reportLines } from "./report.ts";

/** With two replicas behind a load balancer, all queries then reach the same one in 1 of 32 runs. */
const otherSourcePorts = 5;

export const doctorCommand: Command = {
  ...commandSummaries.doctor,
  details: [
    "Checks the delegation, every name server, the hosts' answers, the operators and their peers. Each finding says what to do, and a check that cannot run is listed as skipped. Nothing is changed.",
    "Checks the playground by default, and real clusters with --kubeconfig or --context. With --zone and no cluster, it uses only DNS, which also works for k8gb.",
  ],
  examples: [
    { description: "Check the playground", command: "meridian doctor" },
    {
      description: "Check two clusters and their zones",
      command: "meridian doctor --context eu --context us",
    },
    {
      description: "Check a zone and a host with DNS only, starting at the parent zone's server",
      command: "meridian doctor --zone cloud.example.com --server 192.0.2.53 --host app.cloud.example.com",
    },
  ],
  exitCodes: {
    0: "No errors were found; there may be warnings and skipped checks",
    1: "Errors were found, or the clusters could not be opened",
  },
  docs: ["docs/doctor.md"],
  options: doctorOptions,
  async run(invocation, terminal) {
    const { destination, zones, hosts, port, timeoutMs, waitMs, output, ...options } =
      parseDoctorOptions(invocation);
    const signal = terminal.stopping;
    // Every query in flight listens to it.
    setMaxListeners(0, signal);
    const runtime = nodeRuntime({ dataFolder: ".", log: silentLogger });
    const servers = await Promise.all(options.servers.map((server) => resolveServer(server, signal)));
    await using dnsClient = new DnsClient(runtime);
    await using closing = new ClosingStack();
    const otherClients = Array.from({ length: otherSourcePorts }, () => closing.use(new DnsClient(runtime)));
    await using opened =
      destination === undefined ? undefined : await openClusters(runtime, destination, terminal);
    const probeOptions = {
      dnsClient,
      otherClients,
      clock: runtime.clock,
      deadlineMs: timeoutMs,
      waitMs,
      signal,
      hasIpv6: hasIpv6(),
    };
    const request = { probeOptions, zones, hosts, port, servers, resolvers: systemResolvers() };
    try {
      const report = await (opened === undefined
        ? runZoneChecks(request)
        : runFleetChecks(runtime, opened, request));
      for (const line of output === "json" ? jsonLines(report) : reportLines(report)) terminal.print(line);
      return report.ok ? 0 : 1;
    } catch (error) {
      if (signal.aborted) return 1;
      throw error;
    }
  },
};
