import { spawn, type ChildProcess } from "node:child_process";
import { createInterface } from "node:readline";
import { boundCommand } from "../../test/support/bound-command.ts";
import type { ClientReports } from "./client-report.ts";

type At = keyof ClientReports;
type Line = { readonly at: At } & Readonly<Record<string, unknown>>;

const defaultTimeoutMs = 120_000;
const stderrMax = 4_000;

/** A measured client in a child process. See `ClientReports` for the protocol. */
export class ClientProcess implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #closed: Promise<void>;
  readonly #lines: Line[] = [];
  #stderr = "";
  #running = true;
  #check: () => void = () => {};

  private constructor(child: ChildProcess) {
    this.#child = child;
    this.#closed = new Promise((resolve) => {
      const end = (): void => {
        this.#running = false;
        this.#check();
        resolve();
      };
      child.once("close", end);
      child.once("error", end);
    });
    child.stdin?.on("error", () => {}); // it may have exited
    child.stderr?.on("data", (chunk: Buffer) => {
      this.#stderr = (this.#stderr + chunk.toString()).slice(-stderrMax);
    });
    if (child.stdout === null) return;
    createInterface(child.stdout).on("line", (line) => {
      this.#lines.push(JSON.parse(line) as Line);
      this.#check();
    });
  }

  /** Starts a command that is killed when this process exits. */
  static start(command: readonly string[], env: Readonly<Record<string, string>> = {}): ClientProcess {
    const [program = "", ...args] = boundCommand(command);
    return new ClientProcess(
      spawn(program, args, { stdio: ["pipe", "pipe", "pipe"], env: { ...process.env, ...env } }),
    );
  }

  /** Sends a command and returns the client's report. */
  async ask<Name extends At>(command: string, answer: Name): Promise<ClientReports[Name]> {
    this.#child.stdin?.write(`${command}\n`);
    return this.next(answer);
  }

  /** Returns the next report, which must be of type `at`. */
  async next<Name extends At>(at: Name, timeoutMs: number = defaultTimeoutMs): Promise<ClientReports[Name]> {
    const line = await this.#next(at, timeoutMs);
    if (line.at !== at)
      throw new Error(`expected the report "${at}" from the client, got ${JSON.stringify(line)}`);
    return line as unknown as ClientReports[Name];
  }

  pause(): void {
    this.#child.kill("SIGSTOP");
  }

  resume(): void {
    this.#child.kill("SIGCONT");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#closed;
  }

  #next(at: At, timeoutMs: number): Promise<Line> {
    return new Promise((resolve, reject) => {
      const end = (): void => {
        clearTimeout(timer);
        this.#check = () => {};
      };
      const timer = setTimeout(() => {
        end();
        reject(
          new Error(
            `timed out after ${timeoutMs} ms waiting for the report "${at}"; stderr: ${this.#stderr}`,
          ),
        );
      }, timeoutMs);
      this.#check = () => {
        const line = this.#lines.shift();
        if (line === undefined && this.#running) return;
        end();
        if (line === undefined)
          reject(new Error(`the client exited before the report "${at}"; stderr: ${this.#stderr}`));
        else resolve(line);
      };
      this.#check();
    });
  }
}
