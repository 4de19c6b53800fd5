import type { Terminal } from "./terminal.ts";

/** One `--name` of a command. */
export interface OptionDefinition {
  readonly name: string;
  /** How the value is called in the help; absent for a switch. */
  readonly value?: string;
  /** May be given several times; the values come in the order of the command line. */
  readonly multiple?: boolean;
  readonly help: string;
  /** The default as the help shows it. Parsing does not use it. */
  readonly default?: string;
  /** The heading that the help lists the option under. */
  readonly group?: string;
  /** The environment variable that sets the same value. */
  readonly variable?: string;
}

/** An example in the help. */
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

/** What was given on the command line, not yet understood. */
export interface Invocation {
  readonly text: ReadonlyMap<string, readonly string[]>;
  readonly switches: ReadonlySet<string>;
  readonly positionals: readonly string[];
}

/** A thing that `meridian` can do. */
export interface Command {
  /** The words that name it: `["demo", "failover"]`. */
  readonly words: readonly string[];
  /** Names of the positional arguments, all required. */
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
  /** Serves until it is stopped: its standard error is a log, which a failure is a line of, too. */
  readonly server?: boolean;
  /** Returns the exit code. @throws MeridianError */
  run(invocation: Invocation, terminal: Terminal): Promise<number>;
}

/** The last value of an option, as the field's tools do. */
export function lastText(invocation: Invocation, name: string): string | undefined {
  return invocation.text.get(name)?.at(-1);
}
