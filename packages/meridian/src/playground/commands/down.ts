import { silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { commandSummaries } from "../../cli/command-summaries.ts";
import type { Command } from "../../cli/command.ts";
import { isAlive, lockHolder } from "../../data-folder/folder-lock.ts";
import { MeridianError } from "../../meridian-error.ts";
import { dataArgument, dataFolder, dataOption } from "./data-option.ts";

const timeoutMs = 20_000;
const pollMs = 50;

export const downCommand: Command = {
  ...commandSummaries.down,
  details: ['Sends SIGTERM to "meridian up" and waits for it to exit. The data folder is kept.'],
  examples: [
    { description: "Stop the playground in ./.meridian", command: "meridian down" },
    {
      description: "Stop a playground that uses another data folder",
      command: "meridian down --data /tmp/playground",
    },
  ],
  exitCodes: {
    0: "The playground was stopped, or none was running",
    1: "The playground did not stop within 20 s",
  },
  docs: ["docs/playground.md"],
  options: [dataOption],
  async run(invocation, terminal) {
    const folder = dataFolder(invocation);
    const holder = await lockHolder(folder);
    if (holder === undefined) {
      terminal.print(`No playground is running in ${folder}.`);
      return 0;
    }
    const { clock } = nodeRuntime({ dataFolder: folder, log: silentLogger });
    process.kill(holder.pid, "SIGTERM");
    const deadline = clock.monotonicMs() + timeoutMs;
    while (await isAlive(holder)) {
      if (clock.monotonicMs() > deadline) {
        throw new MeridianError(
          "TimedOut",
          `process ${holder.pid} did not stop within ${timeoutMs / 1000} s; ` +
            `run "${terminal.self} down${dataArgument(folder)}" again to force it, or kill -9 ${holder.pid}`,
        );
      }
      await clock.sleep(pollMs);
    }
    const stopped = holder.command === "meridian apiserver" ? "API server" : "playground";
    terminal.print(`Stopped the ${stopped} in ${folder}.`);
    return 0;
  },
};
