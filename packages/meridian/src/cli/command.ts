import type { Terminal } from "./terminal.ts";

export interface OptionDefinition {
  readonly name: string;
  /** A one-letter alias, without the dash. */
  readonly short?: string;
  /** The value's placeholder in the help. Absent for a boolean flag. */
  readonly value?: string;
  /** Whether the option can be repeated. Values keep their command-line order. */
  readonly multiple?: boolean;
  readonly help: string;
  /** The default as the help shows it. Parsing does not use it. */
  readonly default?: string | undefined;
  /** The heading that the help lists the option under. */
  readonly group?: string;
  /** The environment variable that sets the same value. */
  readonly variable?: string;
}

export interface CommandExample {
  readonly description: string;
  /** A shell command. It is not wrapped, so break a long one with a backslash and a newline. */
  readonly command: string;
}

/** The headings that `meridian --help` lists commands under. */
export const commandGroups = {
  playground: "Playground commands",
  cluster: "Kubernetes commands",
  standalone: "Standalone commands",
} as const;

/** The options and arguments of a command line, before the command validates them. */
export interface Invocation {
  readonly text: ReadonlyMap<string, readonly string[]>;
  readonly switches: ReadonlySet<string>;
  readonly positionals: readonly string[];
  /** Whether the program runs as `kubectl meridian`. */
  readonly isPlugin?: boolean;
  /** From the saved fleet. */
  readonly operatorNamespace?: string;
}

/** What `meridian --help` shows of a command. */
export type CommandSummary = Pick<Command, "words" | "positionals" | "group" | "summary" | "internal">;

export interface Command {
  /** The words that name it: `["demo", "failover"]`. */
  readonly words: readonly string[];
  /** Names of the positional arguments. The last can be repeated if it has `...`, and omitted if it is in brackets. */
  readonly positionals: readonly string[];
  /** The heading that `meridian --help` lists the command under. */
  readonly group?: string;
  /** One line, without a full stop. */
  readonly summary: string;
  /** The arguments of each usage line. Default: the positionals and `[OPTIONS]`. */
  readonly usage?: readonly string[];
  /** The paragraphs of the description; the help wraps them. */
  readonly details: readonly string[];
  readonly examples?: readonly CommandExample[];
  /** The meaning of each exit code. The help adds 2, which is the same for every command. */
  readonly exitCodes?: Readonly<Record<number, string>>;
  /** Pages of the manual, as paths in the repository. */
  readonly docs?: readonly string[];
  readonly options: readonly OptionDefinition[];
  /** Started by `meridian up` only, and left out of the help. */
  readonly internal?: boolean;
  /** A long-running server. Its standard error is a log, so failures are written as log entries too. */
  readonly server?: boolean;
  /** Returns the exit code. @throws MeridianError */
  run(invocation: Invocation, terminal: Terminal): Promise<number>;
}

/** The last value given for an option, which overrides earlier ones. */
export function lastText(invocation: Invocation, name: string): string | undefined {
  return invocation.text.get(name)?.at(-1);
}
