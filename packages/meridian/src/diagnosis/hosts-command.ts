import { readFleet, type Diagnosis } from "@meridian/gslb";
import { canonicalName } from "@meridian/gslb/decide";
import { hostStates, type HostRow } from "@meridian/gslb/diagnosis";
import { silentLogger, splitList } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { commandSummaries } from "../cli/command-summaries.ts";
import { lastText, type Command } from "../cli/command.ts";
import { jsonLines } from "../cli/json-lines.ts";
import { OptionReader } from "../cli/option-values.ts";
import { outputOption, readOutput } from "../cli/output-option.ts";
import { textTable } from "../cli/text-table.ts";
import { clusterSources } from "../clusters/cluster-sources.ts";
import {
  destinationOptions,
  destinationText,
  readDestination,
  withoutNamespace,
} from "../clusters/destination.ts";
import { openClusters } from "../clusters/open-clusters.ts";
import { checkReadable } from "../drain/dry-run.ts";
import { sharesText } from "./shares-text.ts";

const strategies = ["roundRobin", "weighted", "failover", "geoip"] as const;

export const hostsCommand: Command = {
  ...commandSummaries.hosts,
  details: [
    "Prints one line per host, problems first. PATTERN selects the hosts that contain it; * stands for any text. It needs only read access to the API servers.",
    destinationText,
  ],
  examples: [
    {
      description: "List the hosts that need attention",
      command: "meridian hosts --state down,split,degraded",
    },
    {
      description: "List the hosts of one namespace that eu serves",
      command: "meridian hosts -n shop --cluster eu --fleet prod",
    },
  ],
  exitCodes: { 0: "At least one cluster was read", 1: "No cluster could be read" },
  docs: ["docs/command-line.md"],
  options: [
    {
      name: "state",
      value: "STATES",
      multiple: true,
      help: `Only hosts in one of these states: ${hostStates.join(", ")}`,
    },
    { name: "strategy", value: "NAME", help: `Only hosts with this strategy: ${strategies.join(", ")}` },
    { name: "cluster", value: "GEOTAG", help: "Only hosts that are answered with this cluster" },
    { name: "namespace", short: "n", value: "NAME", help: "Only hosts whose Gslb is in this namespace" },
    outputOption,
    ...destinationOptions.filter(({ name }) => name !== "namespace"),
  ],
  async run(invocation, terminal) {
    const reader = new OptionReader();
    const output = readOutput(invocation, reader);
    const states = invocation.text
      .get("state")
      ?.flatMap((text) => splitList(text))
      .map((text) => reader.oneOf(text, "state", hostStates));
    const strategy = reader.oneOf(lastText(invocation, "strategy"), "strategy", strategies);
    const destination = readDestination(withoutNamespace(invocation), reader);
    reader.finish();
    const runtime = nodeRuntime({ dataFolder: ".", log: silentLogger });
    await using opened = await openClusters(runtime, destination, terminal);
    const view = await readFleet(runtime, clusterSources(opened));
    checkReadable(view);
    const { clusters } = view.fleet();
    const cluster = reader.oneOf(
      lastText(invocation, "cluster"),
      "cluster",
      clusters.map(({ name }) => name),
    );
    reader.finish();

    const inNamespace = hostsInNamespace(view, lastText(invocation, "namespace"));
    const parts = canonicalName(invocation.positionals[0] ?? "").split("*");
    const hosts = view
      .rows()
      .filter(
        (row) =>
          containsInOrder(row.host, parts) &&
          (states?.includes(row.state) ?? true) &&
          (strategy === undefined || row.strategy === strategy) &&
          (cluster === undefined || Object.hasOwn(row.shares, cluster)) &&
          (inNamespace?.has(row.host) ?? true),
      );
    for (const line of output === "json" ? jsonLines({ hosts }) : hostLines(hosts)) terminal.print(line);
    for (const { name, state, stateReason } of [...clusters, ...(view.fleet().unmatchedContexts ?? [])])
      if (state === "stale" || state === "failed")
        terminal.printError(`warning: the data of ${name} is not current: ${stateReason}`);
    return 0;
  },
};

/** `undefined` for all hosts. The operator's own namespace selects them all, because other commands take it. */
export function hostsInNamespace(
  view: Diagnosis,
  namespace: string | undefined,
): ReadonlySet<string> | undefined {
  const clusters = view.clusters();
  if (namespace === undefined || clusters.some((cluster) => cluster.namespace === namespace))
    return undefined;
  const gslbs = clusters
    .flatMap((cluster) => cluster.gslbs)
    .filter(({ metadata }) => metadata.namespace === namespace);
  const inGrace = view.rows().filter(({ grace }) => grace?.namespaces.includes(namespace));
  const servers = gslbs.flatMap(({ status }) => status?.servers ?? []);
  return new Set([...servers, ...inGrace].map(({ host = "" }) => canonicalName(host)));
}

function containsInOrder(text: string, parts: readonly string[]): boolean {
  let at = 0;
  return parts.every((part) => (at = text.indexOf(part, at)) >= 0 && (at += part.length) >= 0);
}

function hostLines(hosts: readonly HostRow[]): readonly string[] {
  if (hosts.length === 0) return ["No host matches."];
  const rows = hosts.map(({ host, state, stale, strategy, shares, note = "" }) => [
    host,
    stale ? "stale" : state,
    strategy || "-",
    sharesText(shares),
    note,
  ]);
  return textTable(
    [["HOST", "STATE", "STRATEGY", "ANSWERS", rows.some((row) => row[4]) ? "NOTE" : ""], ...rows],
    "",
  );
}
