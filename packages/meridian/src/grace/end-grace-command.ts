import { silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { commandSummaries } from "../cli/command-summaries.ts";
import type { Command } from "../cli/command.ts";
import { OptionReader } from "../cli/option-values.ts";
import { outputOption, readOutput, reported } from "../cli/output-option.ts";
import { destinationOptions, destinationText, readDestination } from "../clusters/destination.ts";
import { openClusters } from "../clusters/open-clusters.ts";
import { readHostArguments } from "../drain/drain-options.ts";
import { sampleText } from "../drain/drain-text.ts";
import { actOnDrains } from "../drain/open-drain-fleet.ts";
import { endGrace } from "./end-grace.ts";

export const endGraceCommand: Command = {
  ...commandSummaries["end-grace"],
  usage: ["HOST... [OPTIONS]", "--all [OPTIONS]"],
  details: [
    "Ends the deletion grace period of each deleted Gslb that has one of the hosts, and so of its other hosts too. " +
      "Each cluster has its own period, so give the context of every cluster.",
    destinationText,
  ],
  examples: [
    {
      description: "Remove a host for good",
      command: "meridian end-grace old.cloud.example.com --fleet prod",
    },
  ],
  exitCodes: {
    0: "No such period is running any more in the given clusters",
    1: "A cluster is unreachable, or a request failed",
  },
  docs: ["docs/guards.md"],
  options: [
    { name: "all", help: "End the periods of all deleted Gslbs" },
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
    await using opened = await openClusters(runtime, destination, terminal);
    const { done } = await reported(output, terminal, (out) =>
      actOnDrains(runtime.clock, opened, async ({ stores, geoTags = [], unreachable }) => {
        const warn = (message: string): void => out.printError(`warning: ${message}`);
        const request = { hosts, now: runtime.clock.now(), warn };
        const ended = (await Promise.all(stores.map((store) => endGrace(store, request)))).flat();
        for (const { cluster, gslb, hosts: own } of ended)
          out.print(
            `Ended the grace period of Gslb ${gslb} in ${cluster}: ${sampleText(own.slice(0, 5), own.length)}`,
          );
        if (ended.length === 0)
          out.print(`No grace period is running${hosts ? ` for ${hosts.join(", ")}` : ""}.`);
        const others = geoTags.filter((tag) => !stores.some(({ geoTag }) => geoTag === tag));
        if (others.length > 0)
          warn(`grace periods in ${others.join(", ")} were not ended; run this command there too`);
        return { done: unreachable.length === 0, ended };
      }),
    );
    return done ? 0 : 1;
  },
};
