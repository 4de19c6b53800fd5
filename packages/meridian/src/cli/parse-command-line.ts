import { parseArgs } from "node:util";
import { messageOf } from "../meridian-error.ts";
import type { Command, Invocation } from "./command.ts";
import { commandHelp, commandName, overviewHelp, prefixHelp } from "./help-text.ts";

/** What a command line asks for. */
export type CommandLine =
  | { readonly kind: "run"; readonly command: Command; readonly invocation: Invocation }
  | { readonly kind: "help"; readonly text: string }
  | { readonly kind: "version" }
  | { readonly kind: "mistake"; readonly message: string };

/** Whether the arguments ask for the version, which needs no command. */
export function asksForVersion([first]: readonly string[]): boolean {
  return first === "--version" || first === "-v";
}

/** Understands the arguments after `meridian`. Unknown commands and options are mistakes. */
export function parseCommandLine(argv: readonly string[], commands: readonly Command[]): CommandLine {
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
      : { kind: "mistake", message: unknownCommand(words, commands) };
  }
  if (helpAsked) return { kind: "help", text: commandHelp(command, commands) };
  return parseOptions(command, argv.slice(command.words.length), commands);
}

function unknownCommand(words: readonly string[], commands: readonly Command[]): string {
  const known = commands.filter((command) => command.internal !== true);
  const deeper = known.filter((command) => command.words.length > 1 && command.words[0] === words[0]);
  const asked = words.slice(0, deeper.length > 0 ? 2 : 1).join(" ");
  const available = (deeper.length > 0 ? deeper : known).map(commandName).join(", ");
  return `meridian: unknown command "${asked}"\nAvailable commands: ${available}`;
}

function parseOptions(command: Command, rest: readonly string[], commands: readonly Command[]): CommandLine {
  const options: Record<string, { type: "string" | "boolean"; multiple: boolean; short?: string }> = {
    help: { type: "boolean", multiple: false, short: "h" },
  };
  for (const option of command.options) {
    // All are collected, so that the last one wins where one is meant, as in other tools.
    options[option.name] = { type: option.value === undefined ? "boolean" : "string", multiple: true };
  }
  let parsed;
  try {
    parsed = parseArgs({ args: [...rest], options, allowPositionals: true, strict: true });
  } catch (error) {
    return { kind: "mistake", message: optionMistake(command, error) };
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
  const mistake = positionalMistake(command, parsed.positionals);
  if (mistake !== undefined) return { kind: "mistake", message: mistake };
  return { kind: "run", command, invocation: { text, switches, positionals: parsed.positionals } };
}

function optionMistake(command: Command, error: unknown): string {
  const said = messageOf(error);
  const unknown = /^Unknown option '([^']+)'/.exec(said)?.[1];
  return usageError(
    command,
    unknown === undefined ? said.replaceAll("\n", " ") : `unknown option ${unknown}`,
  );
}

function positionalMistake(command: Command, given: readonly string[]): string | undefined {
  const wanted = command.positionals;
  if (given.length < wanted.length)
    return usageError(command, `missing argument ${wanted.slice(given.length).join(" ")}`);
  if (given.length > wanted.length)
    return usageError(command, `unexpected argument "${given.slice(wanted.length).join(" ")}"`);
  return undefined;
}

/** A command-line error as it is printed: the problem, then where to find the usage. */
export function usageError(command: Command, problem: string): string {
  const name = `meridian ${commandName(command)}`;
  return `${name}: ${problem}\nRun "${name} --help" for usage.`;
}
