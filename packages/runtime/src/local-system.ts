/** A command to run to completion. */
export interface Command {
  /** A path, or a name to look up in `PATH`. */
  readonly file: string;
  readonly args: readonly string[];
  /** The command's complete environment. Nothing is inherited. */
  readonly environment: Readonly<Record<string, string>>;
  /** The command is killed after this time. */
  readonly timeoutMs: number;
  /** Kills the command on abort. */
  readonly signal?: AbortSignal | undefined;
  /** Also copies its standard error to this process's, as it is written. */
  readonly forwardStderr?: boolean;
  /**
   * Connects its standard input and standard error to this process's, so it can prompt. `stderr` is then not captured.
   */
  readonly interactive?: boolean;
}

/** The exit code and output of a command. */
export interface CommandResult {
  readonly exitCode: number;
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * Access to the local environment, files and commands. Loading a kubeconfig and running its credential plugins needs
 * it; code that runs in the simulator does not.
 */
export interface LocalSystem {
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** The absolute path of the user's home folder. */
  readonly homeFolder: string;
  /** The separator in path lists such as `PATH`. */
  readonly pathListSeparator: ":" | ";";
  /** Whether standard input is a terminal. Default false. */
  readonly hasTerminal?: boolean;
  /** Rejects with code `ENOENT` if the file does not exist. */
  readFile(path: string): Promise<Uint8Array>;
  /** Atomically replaces an existing file and keeps its mode. */
  replaceFile(path: string, content: Uint8Array): Promise<void>;
  /** Creates a file exclusively, for use as a lock between processes. Returns false if it already exists. */
  createFile(path: string): Promise<boolean>;
  removeFile(path: string): Promise<void>;
  /**
   * Resolves when the command has exited and its output has been read. Does not wait for background processes that keep
   * its output open. Rejects if the command does not exist (code `ENOENT`), times out or writes more than 1 MiB to
   * standard output. Only the last 1 MiB of standard error is kept.
   */
  runCommand(command: Command): Promise<CommandResult>;
}
