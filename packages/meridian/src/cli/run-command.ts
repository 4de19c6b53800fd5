import { exitCodeOf, MeridianError } from "../meridian-error.ts";
import { asMeridianError } from "./as-meridian-error.ts";
import { loadCommands } from "./load-commands.ts";
import { logFailure } from "./log-failure.ts";
import { asksForVersion, parseCommandLine } from "./parse-command-line.ts";
import { programVersion } from "./program-version.ts";
import { processTerminal, type Terminal } from "./terminal.ts";

/** A command that has ended may leave a socket behind that closes late; the process does not wait longer for it. */
const lingerMs = 1_000;

/** Runs one command line to its end and sets the exit code of the process. */
export async function runCommand(argv: readonly string[]): Promise<void> {
  // Whatever a command writes, tokens and private keys among it, is for its owner only.
  process.umask(0o077);
  process.exitCode = await run(argv);
  if (process.connected) process.disconnect();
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
    case "mistake":
      process.stderr.write(`${line.message}\n`);
      return 2;
    case "run": {
      const { command, invocation } = line;
      const terminal = processTerminal(command.internal === true);
      try {
        return await command.run(invocation, terminal);
      } catch (error) {
        await tellFailure(asMeridianError(error), { terminal, server: command.server === true });
        return exitCodeOf(error);
      }
    }
  }
}

/** As a person reads it, or as lines of a server's log. A mistake on the command line is for whoever typed it. */
async function tellFailure(
  error: unknown,
  { terminal, server }: { readonly terminal: Terminal; readonly server: boolean },
): Promise<void> {
  const isUsage = error instanceof MeridianError && error.code === "Usage";
  if (!server || terminal.interactive || isUsage) return terminal.complain(describeFailure(error));
  const { pinoLogger } = await import("../pino-logger.ts");
  logFailure(pinoLogger({ format: "json", level: "error" }), error);
}

/** One line where we know what happened; the stack where we do not, since then it is a bug of ours. */
function describeFailure(error: unknown): string {
  if (error instanceof MeridianError) return `meridian: ${error.message}`;
  if (error instanceof Error && "code" in error) return `meridian: ${error.message}`;
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
