import { printable } from "@meridian/runtime/internal";

/** A command's output streams, environment and signals. Output is escaped by `printable`, so print one line per call. */
export interface Terminal {
  /** Writes a line to standard output. */
  print(line: string): void;
  /** Writes an error or warning to standard error. */
  printError(line: string): void;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly platform: string;
  /** The program name to use in suggested commands: `npx --no-install meridian`. */
  readonly self: string;
  /** Whether standard error is a terminal. */
  readonly interactive: boolean;
  /** Aborts at the first SIGINT or SIGTERM, and when the terminal is closed. */
  readonly stopping: AbortSignal;
  /** Aborts at the second SIGINT or SIGTERM, which requests an immediate exit. */
  readonly forced: AbortSignal;
  /** Calls `listener` on SIGUSR2, and on SIGHUP unless standard output is a terminal, where SIGHUP means a hangup. */
  onReloadSignal(listener: () => void): void;
}

/** Prints a text of several lines, such as a generated file. */
export function printDocument(terminal: Pick<Terminal, "print">, text: string): void {
  for (const line of text.split(/\r?\n/)) terminal.print(line);
}

/** npm forwards signals that its child also gets from the terminal, so two signals within this time count as one. */
const sameSignalMs = 500;

/**
 * Creates the `Terminal` of this process and installs its signal handlers, so call it only once. A child of `meridian
 * up` installs its own handlers, because the supervisor decides when it stops.
 */
export function processTerminal(child: boolean): Terminal {
  const stopping = new AbortController();
  const forced = new AbortController();
  const reloadListeners: (() => void)[] = [];
  let firstAt = 0;
  const stop = (signal: NodeJS.Signals): void => {
    if (!stopping.signal.aborted) {
      firstAt = performance.now();
      stopping.abort(new Error(signal));
    } else if (performance.now() - firstAt > sameSignalMs) {
      forced.abort(new Error(signal));
    }
  };
  const signalReload = (): void => {
    for (const listener of reloadListeners) listener();
  };
  if (!child) {
    process.on("SIGINT", stop);
    process.on("SIGTERM", stop);
    process.on("SIGUSR2", signalReload);
    process.on("SIGHUP", (signal) => (process.stdout.isTTY ? stop(signal) : signalReload()));
  }
  // Ignore a closed pipe, as in `meridian status | head -1`.
  process.stdout.on("error", () => {});
  process.stderr.on("error", () => {});
  return {
    print: (line) => process.stdout.write(`${printable(line)}\n`),
    printError: (line) => process.stderr.write(`${printable(line)}\n`),
    environment: process.env,
    platform: process.platform,
    self: "npx --no-install meridian",
    interactive: process.stderr.isTTY,
    stopping: stopping.signal,
    forced: forced.signal,
    onReloadSignal: (listener) => void reloadListeners.push(listener),
  };
}
