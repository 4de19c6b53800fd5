import { readFleet, type Diagnosis } from "@meridian/gslb";
import type { Fleet } from "@meridian/gslb/diagnosis";
import { formatTime } from "@meridian/kube";
import { silentLogger, type Clock } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { commandSummaries } from "../cli/command-summaries.ts";
import { lastText, type Command } from "../cli/command.ts";
import { jsonLines } from "../cli/json-lines.ts";
import { OptionReader } from "../cli/option-values.ts";
import { outputOption, readOutput } from "../cli/output-option.ts";
import type { Terminal } from "../cli/terminal.ts";
import { clusterSources } from "../clusters/cluster-sources.ts";
import { destinationOptions, destinationText, readDestination } from "../clusters/destination.ts";
import { openClusters } from "../clusters/open-clusters.ts";
import { isAlive } from "../data-folder/folder-lock.ts";
import { isReady, probeServers } from "../playground/server-status.ts";
import { problemExitCode } from "./exit-codes.ts";
import { statusText } from "./status-text.ts";
import { watchFleet } from "./watch-fleet.ts";

export const statusCommand: Command = {
  ...commandSummaries.status,
  details: [
    "Prints each cluster's state, share of answers, hosts and peers, then the current problems with their remedies, " +
      "the drains and the recently removed hosts. It needs only read access to the API servers. A cluster that cannot be read is one row.",
    `${destinationText} In the playground, it first lists each server's process ID, address and state.`,
  ],
  examples: [
    { description: "Check two real clusters", command: "meridian status --context eu --context us" },
    { description: "Keep watching a saved fleet", command: "meridian status --fleet prod --watch" },
    { description: "Print JSON for a script", command: "meridian status --context eu -o json" },
    {
      description: "Wait in a script until the playground is ready",
      command: "until meridian status > /dev/null 2>&1; do sleep 1; done",
    },
  ],
  exitCodes: {
    0: "Every real cluster was read and has no errors, or every playground server is ready",
    1: "No real cluster could be read, a playground server is not ready, or no playground is running",
    [problemExitCode]: "A real cluster is unreachable or stale, or a problem is an error",
  },
  docs: ["docs/status.md", "docs/playground.md"],
  options: [
    {
      name: "watch",
      short: "w",
      help: "Print again after each change, until Ctrl-C; JSON is then one line per change",
    },
    outputOption,
    ...destinationOptions,
  ],
  async run(invocation, terminal) {
    const reader = new OptionReader();
    const output = readOutput(invocation, reader);
    const destination = readDestination(invocation, reader);
    reader.finish();
    const runtime = nodeRuntime({ dataFolder: ".", log: silentLogger });
    await using opened = await openClusters(runtime, destination, terminal);
    if (invocation.switches.has("watch")) {
      const onChange = statusPrinter(terminal, {
        output,
        clock: runtime.clock,
        fleetName: lastText(invocation, "fleet"),
      });
      await watchFleet(runtime, opened, { terminal, batchMs: 200, onChange });
      return 0;
    }
    const { playground } = opened;
    const [view, servers] = await Promise.all([
      readFleet(runtime, clusterSources(opened)),
      playground && probeServers(runtime, playground),
    ]);
    const fleet = view.fleet();
    for (const line of output === "json" ? jsonLines({ ...fleet, servers }) : statusText(fleet, servers))
      terminal.print(line);
    if (playground === undefined) return fleetExitCode(fleet);
    return servers?.every(isReady) === true && (await isAlive({ pid: playground.pid })) ? 0 : 1;
  },
};

/** Returns a function that prints the status if it has changed. On a terminal, it replaces the last one. */
function statusPrinter(
  terminal: Terminal,
  {
    output,
    clock,
    fleetName,
  }: { readonly output: "text" | "json"; readonly clock: Clock; readonly fleetName: string | undefined },
): (view: Diagnosis) => void {
  let printed: string | undefined;
  return (view) => {
    const lines = output === "json" ? [JSON.stringify(view.fleet())] : statusText(view.fleet(), undefined);
    if (lines.join("\n") === printed) return;
    if (output === "text") {
      if (terminal.clear !== undefined) terminal.clear();
      else if (printed !== undefined) terminal.print("");
      terminal.print(
        `${fleetName === undefined ? "Status" : `Fleet ${fleetName}`} at ${formatTime(clock.now())}`,
      );
    }
    printed = lines.join("\n");
    for (const line of lines) terminal.print(line);
  };
}

function fleetExitCode({ clusters, problems }: Fleet): number {
  const states = clusters.map(({ state }) => state).filter((state) => state !== "unread");
  if (!states.includes("reachable") && !states.includes("stale")) return 1;
  const isFine =
    states.every((state) => state === "reachable") && problems.every(({ severity }) => severity !== "error");
  return isFine ? 0 : problemExitCode;
}
