import { relative } from "node:path";
import { formatEndpoint } from "@meridian/runtime";
import type { Terminal } from "../../cli/terminal.ts";
import { textTable } from "../../cli/text-table.ts";
import { playgroundZone } from "../fleet-layout.ts";
import type { Fleet } from "../fleet.ts";
import { dataArgument } from "./data-option.ts";
import { findProgram } from "./find-program.ts";

export interface UpReport {
  readonly fleet: Fleet;
  readonly folder: string;
  readonly examples: boolean;
  readonly served: { readonly url?: string; readonly labUrl: string } | undefined;
}

/** The summary that `meridian up` prints: the running servers and some commands to try. */
export async function upReport(terminal: Terminal, report: UpReport): Promise<readonly string[]> {
  const { parent, addressing } = report.fleet.describe();
  const { served } = report;
  const rows = report.fleet.clusters.map((cluster) => [
    cluster.name,
    formatEndpoint(cluster.dns),
    `https://${formatEndpoint(cluster.apiServer)}`,
    shortPath(cluster.kubeconfigPath),
  ]);
  const table = [
    ["NAME", "DNS SERVER", "API SERVER", "KUBECONFIG"],
    ["parent", formatEndpoint(parent.dns)],
    ...rows,
  ];
  const single =
    addressing === "single-address"
      ? [
          "",
          "All servers share 127.0.0.1. Glue records have no port, so query the clusters directly, not through the parent.",
        ]
      : [];
  return [
    "",
    `The playground is running. To stop it, press Ctrl-C or run "${terminal.self} down${dataArgument(report.folder)}".`,
    "",
    ...textTable(table, "  "),
    ...single,
    ...(served === undefined ? [] : [""]),
    ...(served?.url === undefined ? [] : [`The console is at ${served.url}`]),
    ...(served === undefined ? [] : [`The informer lab is at ${served.labUrl}`]),
    "",
    "Try these in another terminal:",
    ...(await nextCommands(terminal, report)).map((command) => `  ${command}`),
  ];
}

async function nextCommands(terminal: Terminal, report: UpReport): Promise<readonly string[]> {
  const first = report.fleet.clusters[0];
  if (first === undefined) return [];
  const data = dataArgument(report.folder);
  const host = `failover.${playgroundZone.name}`;
  const [dig, kubectl] = await Promise.all(
    ["dig", "kubectl"].map((program) => findProgram(program, terminal.environment["PATH"])),
  );
  const query = report.examples ? `${host} +short` : `${playgroundZone.name} SOA`;
  const kubeconfig = shortPath(first.kubeconfigPath);
  const candidates = [
    ...(dig === true ? [`dig @${first.dns.address} -p ${first.dns.port} ${query}`] : []),
    ...(kubectl === true
      ? [`kubectl --kubeconfig ${kubeconfig} get gslb,dnsendpoints,zonedelegations -A`]
      : []),
    ...(report.examples
      ? [`${terminal.self} demo failover${data}`, `${terminal.self} explain ${host}${data}`]
      : []),
    `${terminal.self} status${data}`,
  ];
  return candidates.slice(0, 3);
}

function shortPath(path: string): string {
  const short = relative(process.cwd(), path);
  return short.startsWith("..") ? path : short;
}
