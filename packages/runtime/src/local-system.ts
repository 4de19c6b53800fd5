/** A command to run to its end. */
export interface Command {
  /** A path, or a name that the system looks up. */
  readonly file: string;
  readonly args: readonly string[];
  /** The whole environment of the command. */
  readonly environment: Readonly<Record<string, string>>;
  /** It is killed after so long. */
  readonly timeoutMs: number;
  /** Kills it. */
  readonly signal?: AbortSignal;
  /** Also copies its standard error to this process's, as it is written. */
  readonly forwardStderr?: boolean;
  /** Connects its standard input and standard error to this process's, so it can prompt. `stderr` is then not captured. */
  readonly interactive?: boolean;
}

/** What a command did. */
export interface CommandResult {
  readonly exitCode: number;
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * The machine as its user set it up: environment, files by their path, commands. What runs under the simulator needs
 * none of it; a kubeconfig with its files and plugins does.
 */
export interface LocalSystem {
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Absolute. */
  readonly homeFolder: string;
  /** What separates the paths in a variable like `PATH`. */
  readonly pathListSeparator: ":" | ";";
  /** Whether standard input is a terminal. Default false. */
  readonly hasTerminal?: boolean;
  /** Rejects with an error whose `code` is `ENOENT` where there is no such file. */
  readFile(path: string): Promise<Uint8Array>;
  /** Replaces a file that exists, keeping its mode, so that a reader sees the old or the new content. */
  replaceFile(path: string, content: Uint8Array): Promise<void>;
  /** Makes a file, and returns false where there is one already: a lock between processes. */
  createFile(path: string): Promise<boolean>;
  /** Removes a file; an absent one is fine. */
  removeFile(path: string): Promise<void>;
  /**
   * Resolves when the command has ended and its output is read; processes that it leaves behind with its output open are
   * not waited for. Rejects (`code` `ENOENT`) where there is no such command, and when it takes too long or writes over
   * 1 MiB to standard output. Of standard error, the last 1 MiB is kept.
   */
  runCommand(command: Command): Promise<CommandResult>;
}
