import { isIP } from "node:net";
import { DnsClient } from "@meridian/dns";
import type { Explanation } from "@meridian/gslb";
import { canonicalName } from "@meridian/gslb/decide";
import { messageOf, silentLogger, type Runtime } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { commandGroups, lastText, type Command } from "../../cli/command.ts";
import { OptionReader } from "../../cli/option-values.ts";
import { jsonLines } from "../../cli/printable.ts";
import type { FleetFileCluster } from "../fleet-file.ts";
import { openFleet, operatorClient } from "../open-fleet.ts";
import { queryAddresses, describeVerdict } from "../probe.ts";
import { dataFolder, dataOption } from "./data-option.ts";
import {
  explanationText,
  unknownHostText,
  type ClusterExplanation,
  type ServedAnswer,
} from "./explanation-text.ts";

const deadlineMs = 3_000;

type AddressType = ServedAnswer["type"];

export const explainCommand: Command = {
  words: ["explain"],
  positionals: ["HOST"],
  group: commandGroups.playground,
  summary: "Show how each cluster answers for a host, and why",
  details: [
    "For each playground cluster, prints the host's Gslb, backend health, local addresses, the addresses reported " +
      "by each peer, and the resulting decision. It also queries the cluster's DNS server and prints the live " +
      "answer.",
  ],
  examples: [
    { description: "Explain the failover example", command: "meridian explain failover.cloud.example.com" },
    {
      description: "See which addresses a client in 10.2.0.0/16 gets",
      command: "meridian explain geoip.cloud.example.com --client 10.2.7.1 --type A",
    },
    {
      description: "Print JSON for a script",
      command: "meridian explain failover.cloud.example.com --output json",
    },
  ],
  exitCodes: {
    0: "Every cluster was reachable and at least one knows the host",
    1: "A cluster is unreachable, the host is unknown, or no playground is running",
  },
  docs: ["docs/troubleshooting.md"],
  options: [
    {
      name: "client",
      value: "ADDRESS",
      help: "Query on behalf of this client IP address (EDNS Client Subnet)",
    },
    { name: "type", value: "A|AAAA", help: "Record type to query", default: "both" },
    { name: "output", value: "FORMAT", help: "Output format: text or json", default: "text" },
    dataOption,
  ],
  async run(invocation, terminal) {
    const reader = new OptionReader();
    const output = reader.oneOf(lastText(invocation, "output"), {
      option: "--output",
      values: ["text", "json"],
      fallback: "text",
    });
    const type = reader.oneOf<"both" | AddressType>(lastText(invocation, "type"), {
      option: "--type",
      values: ["both", "A", "AAAA"],
      fallback: "both",
    });
    const client = lastText(invocation, "client");
    if (client !== undefined && isIP(client) === 0)
      reader.problem(`--client ${client}: must be an IP address, for example 192.0.2.77`);
    const host = canonicalName(invocation.positionals[0]?.trim() ?? "");
    if (/[/:@\s]/.test(host))
      reader.problem(
        `HOST ${host}: must be a host name without a scheme, port or path, for example app.cloud.example.com`,
      );
    reader.finish();
    const types: readonly AddressType[] = type === "both" ? ["A", "AAAA"] : [type];
    const fleet = await openFleet(dataFolder(invocation));
    const runtime = nodeRuntime({ dataFolder: dataFolder(invocation), log: silentLogger });
    await using dnsClient = new DnsClient(runtime);
    const clusters = await Promise.all(
      fleet.clusters.map((cluster) => explainCluster(runtime, cluster, { host, dnsClient, types, client })),
    );
    if (output === "json") for (const line of jsonLines({ host, clusters })) terminal.print(line);
    else for (const line of explanationText(host, clusters, runtime.clock.now())) terminal.print(line);
    const problem = unknownHostText(host, clusters);
    if (problem !== undefined) terminal.printError(problem);
    const allReachable = clusters.every((cluster) => cluster.unreachable === undefined);
    return allReachable && problem === undefined ? 0 : 1;
  },
};

async function explainCluster(
  runtime: Runtime,
  cluster: FleetFileCluster,
  query: {
    readonly host: string;
    readonly dnsClient: DnsClient;
    readonly types: readonly AddressType[];
    readonly client: string | undefined;
  },
): Promise<ClusterExplanation> {
  const { client, types } = query;
  const [fromOperator, ...answers] = await Promise.all([
    fetchExplanation(runtime, cluster, query.host),
    ...types.map(async (type): Promise<ServedAnswer> => {
      const question = { server: cluster.dns, name: query.host, type, clientAddress: client };
      const { verdict, addresses } = await queryAddresses(query.dnsClient, question);
      return { type, said: describeVerdict(verdict), addresses, client };
    }),
  ]);
  return { name: cluster.name, geoTag: cluster.geoTag, ...fromOperator, answers };
}

async function fetchExplanation(
  runtime: Runtime,
  cluster: FleetFileCluster,
  host: string,
): Promise<{ readonly explanation: Explanation } | { readonly unreachable: string }> {
  const timedOut = new AbortController();
  const cancel = runtime.clock.after(deadlineMs, () =>
    timedOut.abort(new Error(`timed out after ${deadlineMs} ms`)),
  );
  try {
    const { http, token } = await operatorClient(runtime, cluster);
    await using client = http;
    const response = await client.request({
      method: "GET",
      target: `/explain?host=${encodeURIComponent(host)}`,
      headers: { authorization: `Bearer ${token}` },
      signal: timedOut.signal,
    });
    const text = await bodyText(response.body);
    if (response.status !== 200)
      return { unreachable: `${cluster.operator} returned HTTP ${response.status}: ${text.trim()}` };
    return { explanation: JSON.parse(text) as Explanation };
  } catch (error) {
    return { unreachable: messageOf(error) };
  } finally {
    cancel();
  }
}

async function bodyText(body: AsyncIterable<Uint8Array>): Promise<string> {
  const decoder = new TextDecoder();
  let text = "";
  for await (const chunk of body) text += decoder.decode(chunk, { stream: true });
  return text + decoder.decode();
}
