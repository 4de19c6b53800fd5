import { commandSummaries } from "./command-summaries.ts";
import { overviewHelp } from "./help-text.ts";

/** Runs `meridian --help`, without loading any command. */
export async function runCommand(): Promise<void> {
  // Ignore a closed pipe, as in `meridian --help | head -1`.
  process.stdout.on("error", () => {});
  process.stdout.write(`${overviewHelp(Object.values(commandSummaries))}\n`);
}
