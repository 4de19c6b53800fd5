import { readFleet, type Diagnosis } from "@meridian/gslb";
import { canonicalName } from "@meridian/gslb/decide";
import {
  listed,
  moveText,
  type FleetHistory,
  type HistoryEntry,
  type HistoryQuery,
} from "@meridian/gslb/diagnosis";
import { silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { suggestion } from "../cli/closest-word.ts";
import { commandSummaries } from "../cli/command-summaries.ts";
import { lastText, type Command } from "../cli/command.ts";
import { jsonLines } from "../cli/json-lines.ts";
import { OptionReader } from "../cli/option-values.ts";
import { outputOption, readOutput } from "../cli/output-option.ts";
import type { Terminal } from "../cli/terminal.ts";
import { clusterSources } from "../clusters/cluster-sources.ts";
import { destinationOptions, destinationText, readDestination } from "../clusters/destination.ts";
import { openClusters } from "../clusters/open-clusters.ts";
import { sampleText } from "../drain/drain-text.ts";
import { checkReadable } from "../drain/dry-run.ts";
import { watchFleet } from "./watch-fleet.ts";

const dayMs = 86_400_000;
/** Long enough for the clusters' reports of one change to arrive. */
const followBatchMs = 1_000;
const namedHostsMax = 3;

export const historyCommand: Command = {
  ...commandSummaries.history,
  details: [
    "Merges the clusters' records of changed answers, drains, failbacks, lost peers and removed hosts, oldest first. " +
      "One cause is one entry, however many hosts it moved. It needs only read access to the API servers.",
    destinationText,
  ],
  examples: [
    { description: "See what changed in the last hour", command: "meridian history --since 1h --fleet prod" },
    { description: "Follow one host", command: "meridian history failover.cloud.example.com --follow" },
  ],
  exitCodes: { 0: "At least one cluster was read", 1: "No cluster could be read" },
  docs: ["docs/history.md"],
  options: [
    { name: "since", value: "DURATION", help: "How far back to look, such as 30m or 7d", default: "24h" },
    { name: "follow", short: "f", help: "Print new entries until Ctrl-C; JSON is then one line per entry" },
    outputOption,
    ...destinationOptions,
  ],
  async run(invocation, terminal) {
    const reader = new OptionReader();
    const output = readOutput(invocation, reader);
    const sinceMs = reader.duration(invocation, "since") ?? dayMs;
    const [given] = invocation.positionals;
    const host = given === undefined ? undefined : canonicalName(given.trim());
    if (host !== undefined && /^$|[/:@\s]/.test(host))
      reader.problem(
        `HOST ${JSON.stringify(given)}: must be a host name without a scheme, port or path, for example app.cloud.example.com`,
      );
    const destination = readDestination(invocation, reader);
    reader.finish();
    const runtime = nodeRuntime({ dataFolder: ".", log: silentLogger });
    await using opened = await openClusters(runtime, destination, terminal);
    const query = { host, since: runtime.clock.now() - sinceMs, listsAllHosts: output === "json" };
    if (invocation.switches.has("follow")) {
      await watchFleet(runtime, opened, {
        terminal,
        batchMs: followBatchMs,
        onChange: follower(terminal, output, query),
      });
      return 0;
    }
    const view = await readFleet(runtime, clusterSources(opened));
    checkReadable(view);
    const history = view.history(query);
    const none = `No changes${host === undefined ? "" : ` of ${host}`} are recorded in the last ${lastText(invocation, "since") ?? "24h"}.`;
    const lines = history.entries.length === 0 ? [none] : history.entries.flatMap(entryLines);
    for (const line of output === "json" ? jsonLines(history) : lines) terminal.print(line);
    for (const warning of warningsOf(history)) terminal.printError(warning);
    const served = view.rows().map((row) => row.host);
    if (host !== undefined && history.entries.length === 0 && !served.includes(host))
      terminal.printError(`warning: no cluster serves ${host}${adviceFor(host, served, view)}`);
    return 0;
  },
};

function adviceFor(host: string, served: readonly string[], view: Diagnosis): string {
  // A refused host often differs from a served one by a single character, like a typo.
  if (view.fleet().problems.some(({ reason }) => reason === "OverBudget"))
    return '. It may belong to an object that exceeds the memory budget; see "meridian status".';
  return suggestion(host, served).replace("\n", ". ");
}

/** Returns a function that prints the entries that are new, or that have moved further hosts. */
function follower(
  terminal: Terminal,
  output: "text" | "json",
  query: HistoryQuery,
): (view: Diagnosis) => void {
  /** The hosts that were printed for each cluster's report. */
  let printed = new Map<string, number>();
  let warned: readonly string[] = [];
  return (view) => {
    const history = view.history(query);
    const next = new Map<string, number>();
    for (const entry of history.entries) {
      const ids = entry.reports.map(({ cluster, at }) => `${cluster} ${at} ${entry.cause} ${entry.cluster}`);
      const hostCount = entry.moves.reduce((sum, move) => sum + move.hostCount, 0);
      const before = Math.max(...ids.map((id) => printed.get(id) ?? -1));
      for (const id of ids) next.set(id, Math.max(before, hostCount));
      if (hostCount > before)
        for (const line of output === "json" ? [JSON.stringify(entry)] : entryLines(entry))
          terminal.print(line);
    }
    // A cluster that cannot be read for a while must not be repeated afterwards.
    printed = history.missing.length === 0 ? next : new Map([...printed, ...next]);
    for (const warning of warningsOf(history)) if (!warned.includes(warning)) terminal.printError(warning);
    warned = warningsOf(history);
  };
}

function entryLines(entry: HistoryEntry): readonly string[] {
  const { at, text, note, moves, reports } = entry;
  const time = at.replace(/\.\d+/, "");
  const seenBy = listed(reports.map(({ cluster }) => cluster).sort());
  return [
    `${time}  ${text}${note === undefined ? "" : `: ${note}`} (seen by ${seenBy})`,
    ...moves.map((move) => {
      const hosts = move.isUncertain
        ? `perhaps this host, among ${move.hostCount} whose names are no longer recorded`
        : sampleText(move.hosts.slice(0, namedHostsMax), move.hostCount);
      return `${" ".repeat(time.length + 4)}${moveText(move, entry)}: ${hosts}`;
    }),
  ];
}

function warningsOf({ missing }: FleetHistory): readonly string[] {
  return missing.map(({ cluster, reason }) => `warning: no history from ${cluster}: ${reason}`);
}
