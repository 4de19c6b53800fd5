import { spawn, type ChildProcess } from "node:child_process";
import { readFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";

/** The bundled command, which the package and the image run. It loads in a fifth of the workspace command's time. */
export const meridianMain: string = fileURLToPath(new URL("../../package/cli/dist/main.js", import.meta.url));

/** The `meridian` command, as users run it. */
export const meridianCommand: readonly string[] = [process.execPath, meridianMain];

const printedMax = 64 * 1024;

/** A server that a test runs in a child process. */
export class ChildServer implements AsyncDisposable {
  /** The match of the output that signalled readiness. */
  readonly match: RegExpExecArray;
  readonly #child: ChildProcess;
  readonly #closed: Promise<void>;
  /** Output since the server became ready, or since the last match of `until`. */
  #printed = "";
  #look: () => void = () => {};

  private constructor(child: ChildProcess, parts: { match: RegExpExecArray; closed: Promise<void> }) {
    this.#child = child;
    this.match = parts.match;
    this.#closed = parts.closed;
  }

  /** Starts a command and resolves when its output matches `pattern`. */
  static async start(command: readonly string[], pattern: RegExp): Promise<ChildServer> {
    const [program = "", ...args] = command;
    const child = spawn(program, args, { stdio: ["ignore", "pipe", "pipe"] });
    let printed = "";
    const closed = new Promise<void>((resolve) => child.once("close", () => resolve()));
    let server: ChildServer | undefined;
    return new Promise<ChildServer>((resolve, reject) => {
      const look = (chunk: Buffer): void => {
        if (server !== undefined) return server.#take(chunk.toString());
        printed += chunk.toString();
        const found = pattern.exec(printed);
        if (found === null) return;
        server = new ChildServer(child, { match: found, closed });
        server.#take(printed.slice(found.index + found[0].length));
        resolve(server);
      };
      child.stdout.on("data", look);
      child.stderr.on("data", look);
      child.once("error", reject);
      void closed.then(() => reject(new Error(`${command.join(" ")} ended: ${printed}`)));
    });
  }

  /** Resolves when the output since the last match matches `pattern`. Calls must not overlap. */
  async until(pattern: RegExp): Promise<RegExpExecArray> {
    return new Promise((resolve, reject) => {
      this.#look = () => {
        const found = pattern.exec(this.#printed);
        if (found === null) return;
        this.#printed = this.#printed.slice(found.index + found[0].length);
        this.#look = () => {};
        resolve(found);
      };
      this.#look();
      void this.#closed.then(() => reject(new Error(`it ended without ${pattern}: ${this.#printed}`)));
    });
  }

  get pid(): number {
    return this.#child.pid ?? -1;
  }

  /** The exit code, or `undefined` if the process is running or was ended by a signal. */
  get exitCode(): number | undefined {
    return this.#child.exitCode ?? undefined;
  }

  get running(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** Resident memory. Linux only. */
  async residentBytes(): Promise<number> {
    const status = await readFile(`/proc/${this.#child.pid}/status`, "utf8");
    return Number(/^VmRSS:\s+(\d+) kB$/m.exec(status)?.[1]) * 1024;
  }

  #take(text: string): void {
    this.#printed = (this.#printed + text).slice(-printedMax);
    this.#look();
  }

  signal(name: NodeJS.Signals): void {
    this.#child.kill(name);
  }

  /** Sends SIGKILL and waits for the process to exit. */
  async kill(): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#closed;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill("SIGTERM");
    await this.#closed;
  }
}
