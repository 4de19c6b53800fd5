import { isIP } from "node:net";
import { DnsClient } from "@meridian/dns";
import { canonicalName } from "@meridian/gslb/decide";
import { silentLogger, type Endpoint } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { commandSummaries } from "../cli/command-summaries.ts";
import { lastText, type Command } from "../cli/command.ts";
import { jsonLines } from "../cli/json-lines.ts";
import { OptionReader } from "../cli/option-values.ts";
import { outputOption, readOutput } from "../cli/output-option.ts";
import { destinationOptions, destinationText, readDestination } from "../clusters/destination.ts";
import { openClusters } from "../clusters/open-clusters.ts";
import { queryCluster, type ClusterQuery } from "../clusters/query-cluster.ts";
import { problemExitCode } from "./exit-codes.ts";
import { explanationText, unknownHostText } from "./explanation-text.ts";
import { readHostReport, type HostReport, type HostRequest, type ServedAnswer } from "./host-report.ts";

export const explainCommand: Command = {
  ...commandSummaries.explain,
  details: [
    "Prints the host's answer and its reason, then the decision, Gslb, backend health and addresses, once for all " +
      "clusters that agree. It needs only read access to the API servers.",
    "The DNS servers of real clusters are queried only with --query, --client or --type, for at most 2 s; a failed " +
      "query does not change the exit code. Those of the playground are always queried.",
    destinationText,
  ],
  examples: [
    {
      description: "Explain the playground's failover example",
      command: "meridian explain failover.cloud.example.com",
    },
    {
      description: "Explain a host of two real clusters",
      command: "meridian explain app.cloud.example.com --context eu --context us",
    },
    {
      description: "See which addresses a client in 10.2.0.0/16 gets",
      command: "meridian explain geoip.cloud.example.com --client 10.2.7.1 --type A",
    },
    {
      description: "Print JSON for a script",
      command: "meridian explain failover.cloud.example.com -o json",
    },
  ],
  exitCodes: {
    0: "Every cluster was read and at least one knows the host",
    1: "The host is unknown, no cluster could be read, or a playground cluster is unreachable",
    [problemExitCode]: "The host was explained, but a real cluster is unreachable or stale",
  },
  docs: ["docs/status.md"],
  options: [
    { name: "query", help: "Also query each cluster's DNS server" },
    {
      name: "client",
      value: "ADDRESS",
      help: "Query on behalf of this client IP address (EDNS Client Subnet)",
    },
    { name: "type", value: "A|AAAA", help: "Record type to query", default: "both" },
    { name: "verbose", help: "Show each cluster separately, with its view of every peer" },
    outputOption,
    ...destinationOptions,
  ],
  async run(invocation, terminal) {
    const reader = new OptionReader();
    const output = readOutput(invocation, reader);
    const type = reader.oneOf(lastText(invocation, "type"), "type", ["both", "A", "AAAA"]) ?? "both";
    const client = lastText(invocation, "client");
    if (client !== undefined && isIP(client) === 0)
      reader.problem(`--client ${client}: must be an IP address, for example 192.0.2.77`);
    const host = canonicalName(invocation.positionals[0]?.trim() ?? "");
    // Other invalid names are looked up, because a Gslb may declare one.
    if (/[/:@\s]/.test(host))
      reader.problem(
        `HOST ${host}: must be a host name without a scheme, port or path, for example app.cloud.example.com`,
      );
    const destination = readDestination(invocation, reader);
    reader.finish();

    const runtime = nodeRuntime({ dataFolder: ".", log: silentLogger });
    await using opened = await openClusters(runtime, destination, terminal);
    await using dnsClient = new DnsClient(runtime);
    const { playground } = opened;
    const isQueried =
      playground !== undefined ||
      invocation.switches.has("query") ||
      ["client", "type"].some((name) => invocation.text.has(name));
    const types = (["A", "AAAA"] as const).filter((each) => isQueried && (type === "both" || type === each));
    const query: HostRequest["query"] = (server) =>
      Promise.all(
        types.map((each) => servedAnswer(dnsClient, server, { host, type: each, clientAddress: client })),
      );
    const report = await readHostReport(runtime, opened, { host, query });

    const style = { now: runtime.clock.now(), verbose: invocation.switches.has("verbose") };
    for (const line of output === "json" ? jsonLines(report) : explanationText(report, style))
      terminal.print(line);
    const unknown = unknownHostText(report);
    if (unknown !== undefined) terminal.printError(unknown);
    return exitCode(report, playground !== undefined);
  },
};

async function servedAnswer(
  dnsClient: DnsClient,
  endpoint: Endpoint | undefined,
  query: ClusterQuery,
): Promise<ServedAnswer> {
  const { outcome, timedOut, addresses, server } = await queryCluster(dnsClient, endpoint, query);
  return {
    type: query.type,
    outcome,
    said: outcome,
    timedOut,
    addresses,
    client: query.clientAddress,
    server,
  };
}

function exitCode({ clusters, knownHosts }: HostReport, isPlayground: boolean): number {
  const read = clusters.filter(({ unreachable }) => unreachable === undefined);
  if (knownHosts !== undefined || read.length === 0) return 1;
  if (read.length === clusters.length && read.every(({ stale }) => stale === undefined)) return 0;
  return isPlayground ? 1 : problemExitCode;
}
