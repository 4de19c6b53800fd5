import { readFleet } from "@meridian/gslb";
import { silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { commandSummaries } from "../cli/command-summaries.ts";
import { lastText, type Command } from "../cli/command.ts";
import { OptionReader } from "../cli/option-values.ts";
import { outputOption, readOutput, reported } from "../cli/output-option.ts";
import { clusterSources } from "../clusters/cluster-sources.ts";
import { destinationOptions, destinationText, readDestination } from "../clusters/destination.ts";
import { openClusters } from "../clusters/open-clusters.ts";
import { readHostArguments } from "../drain/drain-options.ts";
import { actOnDrains } from "../drain/open-drain-fleet.ts";
import { failback, printDryRun } from "./failback-actions.ts";

export const failbackCommand: Command = {
  ...commandSummaries.failback,
  usage: ["HOST... [OPTIONS]", "--all [OPTIONS]"],
  details: [
    "Ends the running failback delays of the hosts in every cluster, so that traffic returns to the recovered cluster. " +
      "The request is stored as a ConfigMap in the operator's namespace, in the waiting cluster if possible. It applies " +
      "once, and nothing is stored if no delay is running.",
    destinationText,
  ],
  examples: [
    {
      description: "See which delays are running in the playground",
      command: "meridian failback --all --dry-run",
    },
    {
      description: "Return one host to its primary in a real cluster",
      command: 'meridian failback app.cloud.example.com --context prod-eu \\\n  --reason "database resynced"',
    },
  ],
  exitCodes: {
    0: "The request is stored, no delay is running, or the dry run succeeded",
    1: "No HOST is known, or the request could not be stored or would have no effect",
  },
  docs: ["docs/failback.md"],
  options: [
    { name: "all", help: "End the delays of all hosts" },
    { name: "reason", value: "TEXT", help: "Note to store with the request" },
    { name: "dry-run", help: "Show which hosts would move, and change nothing" },
    outputOption,
    ...destinationOptions,
  ],
  async run(invocation, terminal) {
    const reader = new OptionReader();
    const hosts = readHostArguments(invocation, reader);
    const output = readOutput(invocation, reader);
    const destination = readDestination(invocation, reader);
    reader.finish();
    const runtime = nodeRuntime({ dataFolder: ".", log: silentLogger });
    const { clock } = runtime;
    await using opened = await openClusters(runtime, destination, terminal);
    const view = await readFleet(runtime, clusterSources(opened));
    const spec = { hosts, reason: lastText(invocation, "reason") };
    await reported(output, terminal, async (out) => {
      if (invocation.switches.has("dry-run")) printDryRun(hosts, view, { terminal: out, now: clock.now() });
      else
        await actOnDrains(clock, opened, (fleet) =>
          failback(spec, view, { fleet, terminal: out, now: clock.now() }),
        );
      return view.previewFailback(hosts);
    });
    return 0;
  },
};
