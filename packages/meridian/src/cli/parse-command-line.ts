import { parseArgs } from "node:util";
import { messageOf } from "@meridian/runtime";
import { suggestion } from "./closest-word.ts";
import type { Command, Invocation } from "./command.ts";
import { commandHelp, commandName, overviewHelp, prefixHelp } from "./help-text.ts";

export type CommandLine =
  | { readonly kind: "run"; readonly command: Command; readonly invocation: Invocation }
  | { readonly kind: "help"; readonly text: string }
  | { readonly kind: "version" }
  | {
      readonly kind: "invalid";
      readonly message: string;
      /** A line to append, if a similar word exists. */
      readonly hint?: string;
    };

/** Whether the arguments ask for the version, which needs no command. */
export function asksForVersion([first]: readonly string[]): boolean {
  return first === "--version" || first === "-v" || first === "version";
}

/** Parses the arguments after `meridian`. Unknown commands and options are usage errors. */
export function parseCommandLine(given: readonly string[], commands: readonly Command[]): CommandLine {
  const argv = withCommandFirst(given, commands);
  const first = argv[0];
  if (asksForVersion(argv)) return { kind: "version" };
  const helpAsked = first === undefined || first === "--help" || first === "-h" || first === "help";
  const words = first === "help" ? argv.slice(1) : argv;
  if (helpAsked && (first !== "help" || words.length === 0))
    return { kind: "help", text: overviewHelp(commands) };

  const command = commands.find((candidate) => candidate.words.every((word, at) => words[at] === word));
  if (command === undefined) {
    const below = commands.filter(
      (candidate) => candidate.words.length > 1 && candidate.words[0] === words[0],
    );
    const isHelp = helpAsked ? words.length === 1 : words[1] === "--help" || words[1] === "-h";
    return below.length > 0 && isHelp
      ? { kind: "help", text: prefixHelp(words[0] ?? "", below) }
      : unknownCommand(words, commands);
  }
  if (helpAsked) return { kind: "help", text: commandHelp(command, commands) };
  const rest = argv.slice(command.words.length);
  const subcommands = commands
    .filter((other) => other.words[0] === first)
    .flatMap((other) => other.words[command.words.length] ?? []);
  if (subcommands.length > 0 && rest[0]?.startsWith("-") === false) {
    const problem = `unknown subcommand "${rest[0]}"\nAvailable subcommands: ${subcommands.join(", ")}`;
    return { kind: "invalid", message: usageError(command, problem), hint: suggestion(rest[0], subcommands) };
  }
  return parseOptions(command, rest, commands);
}

/** Moves options with values behind the command that follows them, as in `meridian --context eu status`. */
function withCommandFirst(argv: readonly string[], commands: readonly Command[]): readonly string[] {
  let start = 0;
  while (/^--?(?!(h|help|v|version)$)\w/.test(argv[start] ?? "")) start += argv[start]!.includes("=") ? 1 : 2;
  const rest = argv.slice(start);
  const isCommand = commands.some(({ words }) => words.every((word, at) => rest[at] === word));
  return isCommand ? [...rest, ...argv.slice(0, start)] : argv;
}

function unknownCommand(words: readonly string[], commands: readonly Command[]): CommandLine {
  const known = commands.filter((command) => command.internal !== true);
  const deeper = known.filter((command) => command.words.length > 1 && command.words[0] === words[0]);
  const given = words.slice(0, deeper.length > 0 ? 2 : 1).join(" ");
  const names = (deeper.length > 0 ? deeper : known).map(commandName);
  const available = names.join(", ");
  const message = `meridian: unknown command "${given}"\nAvailable commands: ${available}`;
  return {
    kind: "invalid",
    message,
    hint: suggestion(given, given.startsWith("-") ? ["--help", "--version"] : names),
  };
}

function parseOptions(command: Command, rest: readonly string[], commands: readonly Command[]): CommandLine {
  const options: Record<string, { type: "string" | "boolean"; multiple: boolean; short?: string }> = {
    help: { type: "boolean", multiple: false, short: "h" },
  };
  for (const option of command.options) {
    // Every option may repeat. For a single-valued one the last value wins, as in other tools.
    const type = option.value === undefined ? "boolean" : "string";
    options[option.name] = {
      type,
      multiple: true,
      ...(option.short !== undefined && { short: option.short }),
    };
  }
  let parsed;
  try {
    parsed = parseArgs({ args: [...rest], options, allowPositionals: true, strict: true });
  } catch (error) {
    const problem = optionProblem(messageOf(error));
    const [, unknown] = /^unknown option (--.+)/.exec(problem) ?? [];
    const hint =
      unknown === undefined
        ? ""
        : suggestion(
            unknown,
            Object.keys(options).map((name) => `--${name}`),
          );
    return { kind: "invalid", message: usageError(command, problem), hint };
  }
  if (parsed.values["help"] === true) return { kind: "help", text: commandHelp(command, commands) };
  const text = new Map<string, readonly string[]>();
  const switches = new Set<string>();
  for (const [name, value] of Object.entries(parsed.values)) {
    if (!Array.isArray(value)) continue;
    const texts = value.filter((item) => typeof item === "string");
    if (texts.length > 0) text.set(name, texts);
    else if (value.includes(true)) switches.add(name);
  }
  const problem = positionalError(command, parsed.positionals);
  if (problem !== undefined) return { kind: "invalid", message: problem };
  return { kind: "run", command, invocation: { text, switches, positionals: parsed.positionals } };
}

/** Rewords an error message of Node's `parseArgs`. */
function optionProblem(message: string): string {
  return message
    .replaceAll("\n", " ")
    .replace(/^Unknown option '([^']+)'.*/, "unknown option $1")
    .replace(/^Option '(?:-\w, )?(\S+) <value>' argument missing.*/, "$1 requires a value")
    .replace(
      /^Option '(\S+)' argument is ambiguous.*/,
      "$1 requires a value; write $1=VALUE if it starts with a dash",
    );
}

function positionalError(command: Command, given: readonly string[]): string | undefined {
  const wanted = command.positionals;
  const missing = wanted.slice(given.length).filter((name) => !name.startsWith("["));
  if (missing.length > 0) return usageError(command, `missing argument ${missing.join(" ")}`);
  if (given.length > wanted.length && wanted.at(-1)?.includes("...") !== true)
    return usageError(command, `unexpected argument "${given.slice(wanted.length).join(" ")}"`);
  return undefined;
}

/** A command-line error as it is printed: the problem, then where to find the usage. */
export function usageError(command: Command, problem: string): string {
  const name = `meridian ${commandName(command)}`;
  return `${name}: ${problem}\nRun "${name} --help" for usage.`;
}
