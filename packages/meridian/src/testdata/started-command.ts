import { spawn } from "node:child_process";
import { fileURLToPath } from "node:url";

/** The bundle, which loads much faster than the workspace's modules. */
export const bundledMain: string = fileURLToPath(
  new URL("../../../../dist/package/cli/dist/main.js", import.meta.url),
);

/** A command running in a child process. */
export interface StartedCommand {
  readonly match: RegExpExecArray;
  readonly stop: () => Promise<number | null>;
  readonly kill: () => Promise<number | null>;
  readonly signalReload: () => void;
  readonly printed: () => string;
  /** The same output, split into standard output and standard error. */
  readonly streams: { readonly output: string; readonly log: string };
}

/** Starts a command, and resolves once its output matches `pattern`. */
export async function startCommand(
  args: readonly string[],
  pattern: RegExp,
  environment: Readonly<Record<string, string>> = {},
): Promise<StartedCommand> {
  const child = spawn(process.execPath, [bundledMain, ...args], {
    stdio: ["ignore", "pipe", "pipe"],
    env: { ...process.env, ...environment },
  });
  let printed = "";
  const streams = { output: "", log: "" };
  const ended = new Promise<number | null>((resolve) => child.on("close", resolve));
  const match = await new Promise<RegExpExecArray>((resolve, reject) => {
    const look = (chunk: Buffer): void => {
      printed += chunk.toString();
      const found = pattern.exec(printed);
      if (found !== null) resolve(found);
    };
    child.stdout.on("data", (chunk: Buffer) => (streams.output += chunk.toString()));
    child.stderr.on("data", (chunk: Buffer) => (streams.log += chunk.toString()));
    child.stdout.on("data", look);
    child.stderr.on("data", look);
    child.on("close", () => reject(new Error(`ended early: ${printed}`)));
  });
  const end = (signal: "SIGTERM" | "SIGKILL"): Promise<number | null> => {
    child.kill(signal);
    return ended;
  };
  const stop = (): Promise<number | null> => end("SIGTERM");
  return {
    match,
    stop,
    kill: () => end("SIGKILL"),
    signalReload: () => child.kill("SIGHUP"),
    printed: () => printed,
    streams,
  };
}
