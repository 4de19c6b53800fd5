import { commandSummaries } from "../../cli/command-summaries.ts";
import type { Command } from "../../cli/command.ts";
import { openFleet } from "../open-fleet.ts";
import { dataFolder, dataOption } from "./data-option.ts";

export const startCommand: Command = {
  ...commandSummaries.start,
  details: [
    'Use it to bring back a cluster that you killed under "meridian up --no-restart". Without that option, ' +
      'processes restart automatically and this command only skips the backoff. It returns at once; run "meridian ' +
      'status" to see when the cluster is ready.',
  ],
  examples: [{ description: "Restart every cluster that is down", command: "meridian start" }],
  docs: ["docs/playground.md"],
  options: [dataOption],
  async run(invocation, terminal) {
    const fleet = await openFleet(dataFolder(invocation));
    process.kill(fleet.pid, "SIGUSR2");
    terminal.print(`Signalled the playground (PID ${fleet.pid}) to restart its stopped processes.`);
    return 0;
  },
};
