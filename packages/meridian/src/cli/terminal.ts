import { isatty } from "node:tty";
import { printable } from "@meridian/runtime/internal";
import { styled, textStyleOf } from "./styled-text.ts";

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
  /** Clears the screen. Absent unless standard output is a terminal. */
  readonly clear?: (() => void) | undefined;
  /** Asks a question that is answered with yes or no. Absent unless standard input and standard error are terminals. */
  readonly confirm?: ((question: string) => Promise<boolean>) | undefined;
  /** Aborts at the first SIGINT or SIGTERM, and when the terminal is closed. */
  readonly stopping: AbortSignal;
  /** Aborts at the second SIGINT or SIGTERM, which requests an immediate exit. */
  readonly forced: AbortSignal;
  /** Aborts when a write to standard output has failed, as after its reader has exited. */
  readonly closed?: AbortSignal;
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
 *
 * @param isReport whether the output is text for people, which a terminal shows wrapped and in colour
 */
export function processTerminal(child: boolean, isReport = false): Terminal {
  const stopping = new AbortController();
  const forced = new AbortController();
  const closed = new AbortController();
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
  process.stdout.on("error", () => closed.abort());
  process.stderr.on("error", () => {});
  const write = (stream: NodeJS.WriteStream, line: string): void => {
    const style = isReport ? textStyleOf(stream, process.env) : undefined;
    stream.write(`${style === undefined ? printable(line) : styled(printable(line), style)}\n`);
  };
  return {
    print: (line) => write(process.stdout, line),
    printError: (line) => write(process.stderr, line),
    clear: process.stdout.isTTY ? () => process.stdout.write("\u001b[H\u001b[2J") : undefined,
    confirm: isatty(0) && process.stderr.isTTY ? (question) => confirm(question, stopping.signal) : undefined,
    environment: process.env,
    platform: process.platform,
    self: "npx --no-install meridian",
    interactive: process.stderr.isTTY,
    stopping: stopping.signal,
    forced: forced.signal,
    closed: closed.signal,
    onReloadSignal: (listener) => void reloadListeners.push(listener),
  };
}

/** Anything but yes is no, as are Ctrl-C and the end of the input. */
async function confirm(question: string, signal: AbortSignal): Promise<boolean> {
  const { createInterface } = await import("node:readline");
  process.stderr.write(`${printable(question)} [y/N] `);
  const lines = createInterface({ input: process.stdin, terminal: false, signal });
  try {
    for await (const line of lines) return /^y(es)?$/i.test(line.trim());
    return false;
  } finally {
    lines.close();
  }
}
