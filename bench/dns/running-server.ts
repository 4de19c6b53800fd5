import { spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { mkdir, open, readFile, rm } from "node:fs/promises";
import path from "node:path";
import { freePort } from "../../test/support/free-port.ts";
import type { CorePlacement } from "./core-placement.ts";
import { firstAnswer } from "./first-answer.ts";
import type { ServerDriver, ServerSettings } from "./server-driver.ts";
import { cpuSeconds, memoryOf, sessionProcesses } from "./process-stats.ts";
import type { MemoryFigures } from "./process-stats.ts";

export interface StartOptions extends Omit<ServerSettings, "folder" | "port"> {
  /** The parent of the server's own folder. */
  readonly folder: string;
  readonly placement: CorePlacement;
  /** A CPU list in taskset's syntax. */
  readonly cores: string;
  readonly startWithinMs: number;
}

/** The leaders of running sessions, which would otherwise outlive an interrupted benchmark. */
const leaders = new Set<ChildProcess>();
process.on("exit", () => {
  for (const leader of leaders) signal(leader, "SIGKILL");
});

/** A running server in its own process session. */
export class RunningServer implements AsyncDisposable {
  readonly name: string;
  readonly port: number;
  /** Time from launching the command to the first correct answer. */
  readonly startMs: number;
  readonly #leader: ChildProcess;
  readonly #folder: string;

  private constructor(
    state: Pick<RunningServer, "name" | "port" | "startMs">,
    leader: ChildProcess,
    folder: string,
  ) {
    this.name = state.name;
    this.port = state.port;
    this.startMs = state.startMs;
    this.#leader = leader;
    this.#folder = folder;
  }

  /** Starts a server in a fresh folder and waits for its first correct answer. */
  static async start(driver: ServerDriver, options: StartOptions): Promise<RunningServer> {
    const folder = path.join(options.folder, driver.name.replaceAll(/\W+/g, "-").toLowerCase());
    await rm(folder, { recursive: true, force: true });
    await mkdir(folder, { recursive: true });
    const port = await freePort();
    const { command, env } = await driver.prepare({ ...options, folder, port });
    const [program, ...args] = [...options.placement.highPriority(options.cores), ...command];
    const log = path.join(folder, "output");
    await using logFile = await open(log, "w");
    const begin = performance.now();
    const leader = spawn(program!, args, {
      detached: true, // a new session, whose ID identifies all its processes
      stdio: ["ignore", logFile.fd, logFile.fd],
      env,
    });
    leaders.add(leader);
    const over = new AbortController();
    leader.on("exit", () => over.abort());
    leader.on("error", () => over.abort());
    const timer = setTimeout(() => over.abort(), options.startWithinMs);
    const answered = await firstAnswer(port, over.signal);
    const startMs = performance.now() - begin;
    clearTimeout(timer);
    if (!answered) {
      signal(leader, "SIGKILL");
      leaders.delete(leader);
      const printed = await readFile(log, "utf8");
      throw new Error(
        `${driver.name} gave no correct answer within ${Math.round(startMs)} ms; output: ${printed.slice(-2000)}`,
      );
    }
    // Promote only after startup. While Node loads modules its main thread may busy-poll, which under SCHED_FIFO on one
    // core would starve the threads that it waits for.
    await options.placement.promote(await sessionProcesses(leader.pid!));
    return new RunningServer({ name: driver.name, port, startMs }, leader, folder);
  }

  /** User and system time used so far by all its processes and threads. */
  async cpuSeconds(): Promise<number> {
    return cpuSeconds(await sessionProcesses(this.#leader.pid!));
  }

  async memory(): Promise<MemoryFigures> {
    return memoryOf(await sessionProcesses(this.#leader.pid!));
  }

  /** Stops all its processes, so that they take no CPU from the measured server. */
  pause(): void {
    signal(this.#leader, "SIGSTOP");
  }

  resume(): void {
    signal(this.#leader, "SIGCONT");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#leader.exitCode === null && this.#leader.signalCode === null) {
      const closed = new Promise((resolve) => this.#leader.on("close", resolve));
      this.resume();
      signal(this.#leader, "SIGTERM");
      const timer = setTimeout(() => signal(this.#leader, "SIGKILL"), 5000);
      await closed;
      clearTimeout(timer);
    }
    signal(this.#leader, "SIGKILL"); // children that outlived it
    leaders.delete(this.#leader);
    await rm(this.#folder, { recursive: true, force: true });
  }
}

/** Signals the whole process group. Ignores a group that has already exited. */
function signal(leader: ChildProcess, name: NodeJS.Signals): void {
  if (leader.pid === undefined) return;
  try {
    process.kill(-leader.pid, name);
  } catch {
    return;
  }
}
