import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { meridianCommand } from "../../test/support/child-server.ts";
import { eventually } from "../../test/support/eventually.ts";
import { LoggedProcess } from "../../test/support/logged-process.ts";

/** `meridian lab` as a process. */
export class LabProcess implements AsyncDisposable {
  readonly url: string;
  readonly #process: LoggedProcess;
  readonly #folder: string;

  private constructor(url: string, process: LoggedProcess, folder: string) {
    this.url = url;
    this.#process = process;
    this.#folder = folder;
  }

  /** Starts the lab on a port, by default a free one. */
  static async start(port = 0): Promise<LabProcess> {
    const folder = await mkdtemp(path.join(tmpdir(), "meridian-lab-"));
    const log = path.join(folder, "log");
    const command = [...meridianCommand, "lab", "--listen", `127.0.0.1:${port}`];
    const running = LoggedProcess.start(command, log);
    const url = await eventually(
      "the lab prints its URL",
      async () => {
        const output = await readFile(log, "utf8");
        const found = /at (http:\/\/\S+)/.exec(output)?.[1];
        if (found === undefined) throw new Error(output || "no output");
        return found;
      },
      { withinMs: 30_000 },
    );
    return new LabProcess(url, running, folder);
  }

  get port(): number {
    return Number(new URL(this.url).port);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#process.end("SIGTERM");
    await rm(this.#folder, { recursive: true, force: true });
  }
}
