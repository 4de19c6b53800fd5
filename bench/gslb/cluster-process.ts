import { execFileSync, fork, type ChildProcess } from "node:child_process";
import { readdirSync } from "node:fs";
import { availableParallelism, constants, setPriority } from "node:os";
import { fileURLToPath } from "node:url";
import type { ClusterCommands } from "./cluster-protocol.ts";

export type ClusterProgram = "meridian-cluster" | "polling-cluster" | "stand-in-cluster";

type Pending = { readonly resolve: (value: never) => void; readonly reject: (error: Error) => void };

/** The default period of the kernel's CPU quota, which Kubernetes limits use. */
const quotaPeriodMs = 100;

/** One cluster in a child process. */
export class ClusterProcess {
  readonly tag: string;
  readonly #child: ChildProcess;
  readonly #pending = new Map<number, Pending>();
  #id = 0;

  constructor(tag: string, program: ClusterProgram) {
    this.tag = tag;
    this.#child = fork(fileURLToPath(new URL(`./${program}.js`, import.meta.url)), [], {
      stdio: ["ignore", "inherit", "inherit", "ipc"],
      serialization: "advanced",
    });
    this.#child.on("message", (message: { id: number; result?: unknown; error?: string }) => {
      const { resolve, reject } = this.#pending.get(message.id)!;
      this.#pending.delete(message.id);
      if (message.error === undefined) resolve(message.result as never);
      else reject(new Error(`cluster ${tag}: ${message.error}`));
    });
    this.#child.on("exit", () => {
      for (const { reject } of this.#pending.values())
        reject(new Error(`the process of cluster ${tag} exited`));
    });
  }

  call<Name extends keyof ClusterCommands>(
    name: Name,
    ...args: Parameters<ClusterCommands[Name]>
  ): ReturnType<ClusterCommands[Name]> {
    this.#id += 1;
    const id = this.#id;
    const answer = new Promise((resolve, reject) => this.#pending.set(id, { resolve, reject }));
    this.#child.send({ id, name, args });
    return answer as ReturnType<ClusterCommands[Name]>;
  }

  /** Stops the process, so that requests to its servers time out. */
  halt(): void {
    this.#child.kill("SIGSTOP");
  }

  resume(): void {
    this.#child.kill("SIGCONT");
  }

  /** A real peer has its own machine. This keeps it from taking the cores that a measured process needs. */
  lowerPriority(): void {
    for (const thread of readdirSync(`/proc/${this.#child.pid}/task`))
      setPriority(Number(thread), constants.priority.PRIORITY_BELOW_NORMAL);
  }

  /**
   * Imitates a CPU limit of 500m without privileges: the process is pinned to one core, and stopped for half of each period.
   *
   * @param index spreads several clusters over the cores
   * @returns a function that ends the stops
   */
  limitToHalfACore(index: number): () => void {
    const core = String(index % availableParallelism());
    execFileSync("taskset", ["--all-tasks", "--cpu-list", "--pid", core, String(this.#child.pid)]);
    let isHalted = false;
    const timer = setInterval(() => {
      isHalted = !isHalted;
      if (isHalted) this.halt();
      else this.resume();
    }, quotaPeriodMs / 2);
    return () => {
      clearInterval(timer);
      this.resume();
    };
  }

  /** Kills the process, so that its ports refuse connections. */
  async kill(): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    const gone = new Promise((resolve) => this.#child.once("exit", resolve));
    this.#child.kill("SIGKILL");
    await gone;
  }
}
