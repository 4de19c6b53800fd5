import { spawn } from "node:child_process";
import { open, realpath, rename, rm, stat, writeFile } from "node:fs/promises";
import { homedir } from "node:os";
import { delimiter } from "node:path";
import { isatty } from "node:tty";

import type { Command, CommandResult, LocalSystem } from "../local-system.ts";
import { readInputFile } from "./read-input-file.ts";

const outputBytesMax = 1024 * 1024;
/** How long to wait for more output after a command exits, if one of its child processes keeps the pipes open. */
const heldOutputMs = 500;

/** Returns the `LocalSystem` of this machine. `environment` defaults to a copy of `process.env`. */
export function nodeLocalSystem(environment: LocalSystem["environment"] = { ...process.env }): LocalSystem {
  return {
    environment,
    homeFolder: environment["HOME"] ?? homedir(),
    pathListSeparator: delimiter,
    hasTerminal: isatty(0),
    readFile: readInputFile,
    replaceFile,
    createFile,
    removeFile: (path) => rm(path, { force: true }),
    runCommand,
  };
}

async function replaceFile(path: string, content: Uint8Array): Promise<void> {
  // Resolve symlinks first, so that the target is replaced and the link is kept.
  const target = await realpath(path);
  const { mode } = await stat(target);
  const next = `${target}.${process.pid}.new`;
  try {
    await writeFile(next, content, { mode: mode & 0o777, flag: "wx" });
    await rename(next, target);
  } catch (error) {
    await rm(next, { force: true });
    throw error;
  }
}

async function createFile(path: string): Promise<boolean> {
  try {
    await (await open(path, "wx")).close();
    return true;
  } catch (error) {
    if (error instanceof Error && "code" in error && error.code === "EEXIST") return false;
    throw error;
  }
}

function runCommand(command: Command): Promise<CommandResult> {
  const { file, timeoutMs, signal, interactive } = command;
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const child = spawn(file, command.args, {
      env: command.environment,
      stdio: interactive === true ? ["inherit", "pipe", "inherit"] : ["ignore", "pipe", "pipe"],
    });
    let stdout = Buffer.alloc(0);
    let stderr = Buffer.alloc(0);
    const closePipes = (): void => {
      child.stdout?.destroy();
      child.stderr?.destroy();
    };
    // Errors name only the file: the arguments and the output may hold secrets.
    const fail = (reason: unknown): void => {
      reject(reason);
      child.kill("SIGKILL");
      closePipes();
    };
    const onAbort = (): void => fail(signal?.reason);
    signal?.addEventListener("abort", onAbort, { once: true });
    const onTimeout = (): void => fail(new Error(`${file} timed out after ${timeoutMs} ms`));
    let timer = timeoutMs > 0 ? setTimeout(onTimeout, timeoutMs) : undefined;
    child.stdout?.on("data", (chunk: Buffer) => {
      stdout = Buffer.concat([stdout, chunk]);
      if (stdout.length > outputBytesMax)
        fail(
          Object.assign(new Error(`${file} stdout maxBuffer length exceeded`), {
            code: "ERR_CHILD_PROCESS_STDIO_MAXBUFFER",
          }),
        );
    });
    child.stderr?.on("data", (chunk: Buffer) => {
      stderr = Buffer.concat([stderr, chunk]).subarray(-outputBytesMax);
      if (command.forwardStderr === true) process.stderr.write(chunk);
    });
    child.on("error", ({ code }: NodeJS.ErrnoException) =>
      fail(Object.assign(new Error(`${file} cannot be started: ${code}`), { code })),
    );
    child.once("exit", () => {
      clearTimeout(timer);
      // setImmediate lets pending output be read first, however late the timer fires.
      timer = setTimeout(() => setImmediate(closePipes), heldOutputMs);
    });
    child.once("close", (exitCode, endedBy) => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", onAbort);
      const text = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);
      if (exitCode === null) reject(new Error(`${file} was terminated by ${endedBy}`));
      else resolve({ exitCode, stdout: text(stdout), stderr: text(stderr) });
    });
  });
}
