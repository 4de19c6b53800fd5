import { basename } from "node:path";
import { printable } from "@meridian/runtime/internal";
import { selectFleet } from "../fleets/select-fleet.ts";
import { exitCodeOf, MeridianError } from "../meridian-error.ts";
import { asMeridianError } from "./as-meridian-error.ts";
import { loadCommands } from "./load-commands.ts";
import { logFailure } from "./log-failure.ts";
import { asksForJson } from "./output-option.ts";
import { asksForVersion, parseCommandLine } from "./parse-command-line.ts";
import { programVersion } from "./program-version.ts";
import { processTerminal, type Terminal } from "./terminal.ts";

/** How long the process waits for sockets to close after the command has finished. */
const lingerMs = 1_000;

/** Runs a command line and sets the exit code of the process. */
export async function runCommand(argv: readonly string[]): Promise<void> {
  // Commands write tokens and private keys, so make all new files private.
  process.umask(0o077);
  process.exitCode = await run(argv);
  if (process.connected) process.disconnect?.();
  setTimeout(() => process.exit(), lingerMs).unref();
}

async function run(argv: readonly string[]): Promise<number> {
  let commands;
  try {
    commands = asksForVersion(argv) ? [] : await loadCommands(argv[0]);
  } catch (error) {
    process.stderr.write(
      `meridian failed to load; run "npm ci" and "npm run build" again: ${String(error)}\n`,
    );
    return 1;
  }
  const line = parseCommandLine(argv, commands);
  switch (line.kind) {
    case "help":
      process.stdout.write(`${line.text}\n`);
      return 0;
    case "version":
      process.stdout.write(`${programVersion.version}\n`);
      return 0;
    case "invalid":
      process.stderr.write(`${(line.message + (line.hint ?? "")).split("\n").map(printable).join("\n")}\n`);
      return 2;
    case "run": {
      const { command } = line;
      const has = (option: string): boolean => command.options.some(({ name }) => name === option);
      const terminal = processTerminal(
        command.internal === true,
        has("output") && !asksForJson(line.invocation),
      );
      // kubectl runs a plugin under the name of its link.
      const isPlugin = basename(process.argv[1] ?? "").startsWith("kubectl-");
      const invocation = { ...line.invocation, isPlugin };
      try {
        return await command.run(
          has("fleet") ? await selectFleet(invocation, terminal) : invocation,
          terminal,
        );
      } catch (error) {
        await reportFailure(asMeridianError(error), { terminal, server: command.server === true });
        return exitCodeOf(error);
      }
    }
  }
}

/** Prints an error as text or, for a server without a terminal, as JSON log entries. Usage errors are always text. */
async function reportFailure(
  error: unknown,
  { terminal, server }: { readonly terminal: Terminal; readonly server: boolean },
): Promise<void> {
  const isUsage = error instanceof MeridianError && error.code === "Usage";
  if (!server || terminal.interactive || isUsage) {
    for (const line of describeFailure(error).split("\n")) terminal.printError(line);
    return;
  }
  const { pinoLogger } = await import("../pino-logger.ts");
  logFailure(pinoLogger({ format: "json", level: "error" }), error);
}

/** The message of an expected error, or the stack of an unexpected one, which is a bug. */
function describeFailure(error: unknown): string {
  if (error instanceof Error && "code" in error) return `meridian: ${error.message}`;
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
