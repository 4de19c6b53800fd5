import { fork, type ChildProcess } from "node:child_process";
import { closeSync, openSync, renameSync, statSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { messageOf, type Clock, type Endpoint } from "@meridian/runtime";
import { MeridianError } from "../meridian-error.ts";
import type { BlockedEndpoints, ChildReport, ChildRole } from "./child-protocol.ts";

export interface SupervisedChildOptions {
  /** The name of the process in messages: `eu`, `parent`. */
  readonly label: string;
  readonly role: ChildRole;
  /** Receives standard output and standard error. It is rotated at each start if it exceeds 10 MiB. */
  readonly logPath: string;
  readonly restart: boolean;
  readonly onChange: (change: ChildChange) => void;
}

/** What happens to a child after its first start. */
export type ChildChange =
  | { readonly kind: "died"; readonly how: string; readonly restartInMs: number | undefined }
  | { readonly kind: "started"; readonly pid: number }
  | { readonly kind: "start failed"; readonly message: string; readonly restartInMs: number | undefined };

type State =
  | { readonly phase: "new" | "down" | "stopped" }
  | { readonly phase: "starting" | "up"; readonly child: ChildProcess; readonly since: number }
  | { readonly phase: "waiting"; readonly cancel: () => void };

const readyTimeoutMs = 60_000;
const stopTimeoutMs = 10_000;
const restartRequestWindowMs = 1_000;
const backoffResetMs = 60_000;
const logBytesMax = 10 * 1024 * 1024;

/** The backoff before a restart: 0.5 s, doubled for each consecutive failure, up to 30 s. */
export function restartDelayMs(consecutiveFailures: number): number {
  return Math.min(500 * 2 ** Math.min(consecutiveFailures - 1, 10), 30_000);
}

/** A child process that is kept running until it is stopped. It exits by itself if this process dies. */
export class SupervisedChild {
  readonly #clock: Clock;
  readonly #options: SupervisedChildOptions;
  #state: State = { phase: "new" };
  #consecutiveFailures = 0;
  #restartRequestedAt = -Infinity;
  #blocked: BlockedEndpoints = { kind: "blocked", endpoints: [] };
  /** The latest restart. It never rejects. */
  #relaunched: Promise<void> = Promise.resolve();
  /** Resolves when the process that `kill` ended has exited, and so has released its ports and its store. */
  #killed: Promise<void> = Promise.resolve();

  constructor(clock: Clock, options: SupervisedChildOptions) {
    this.#clock = clock;
    this.#options = options;
  }

  get label(): string {
    return this.#options.label;
  }

  /** The process ID, while the child is up. */
  get pid(): number | undefined {
    return this.#state.phase === "up" ? this.#state.child.pid : undefined;
  }

  get isUp(): boolean {
    return this.#state.phase === "up";
  }

  /**
   * Starts the child for the first time.
   *
   * @throws MeridianError with the code that the child reports, or `StartFailed`
   */
  async start(): Promise<void> {
    await this.#launch();
  }

  /** Restarts the child without backoff if it is down or exits within a second. Returns whether it was down. */
  restartNow(): boolean {
    this.#restartRequestedAt = this.#clock.monotonicMs();
    if (this.#state.phase !== "down" && this.#state.phase !== "waiting") return false;
    if (this.#state.phase === "waiting") this.#state.cancel();
    this.#relaunched = this.#relaunch();
    return true;
  }

  /** Simulates an outage: kills the child, which stays down until `resume` or `restartNow`. */
  async kill(): Promise<void> {
    while (this.#state.phase === "starting") await this.#relaunched;
    const state = this.#state;
    if (state.phase === "waiting") state.cancel();
    if (state.phase === "waiting" || state.phase === "up") this.#state = { phase: "down" };
    if (state.phase === "up")
      this.#killed = endProcess(state.child, { clock: this.#clock, forced: AbortSignal.abort() });
    await this.#killed;
  }

  /** Starts the child if it is down, and resolves when it is ready. @throws MeridianError `StartFailed` */
  async resume(): Promise<void> {
    await this.#killed;
    if (!this.isUp) this.restartNow();
    await this.#relaunched;
    if (!this.isUp) throw new MeridianError("StartFailed", `${this.label} did not start; see its log`);
  }

  /** Sets the endpoints that the child cannot reach, now and after a restart. */
  block(endpoints: readonly Endpoint[]): void {
    this.#blocked = { kind: "blocked", endpoints };
    if ("child" in this.#state) this.#state.child.send(this.#blocked, () => {});
  }

  /** Sends SIGTERM, then SIGKILL after 10 s or when `forced` aborts. */
  async stop(forced: AbortSignal): Promise<void> {
    const state = this.#state;
    this.#state = { phase: "stopped" };
    if (state.phase === "waiting") state.cancel();
    if (state.phase === "starting" || state.phase === "up")
      await endProcess(state.child, { clock: this.#clock, forced });
  }

  async #launch(): Promise<void> {
    const { label, role, logPath } = this.#options;
    const child = forkChild(label, role, logPath);
    child.send(this.#blocked, () => {});
    this.#state = { phase: "starting", child, since: this.#clock.monotonicMs() };
    child.on("exit", (code, signal) => this.#onExit(child, signal ?? `exit code ${code}`));
    const report = await firstReport(child, this.#clock);
    if (report.kind === "failed") {
      child.kill("SIGKILL");
      throw new MeridianError(report.code, `${label}: ${report.message}`);
    }
    if (this.#state.phase === "starting" && this.#state.child === child) {
      this.#state = { phase: "up", child, since: this.#clock.monotonicMs() };
    }
  }

  #onExit(child: ChildProcess, how: string): void {
    const state = this.#state;
    // An exit during start-up is reported by `#launch`.
    if (state.phase !== "up" || state.child !== child) return;
    const uptimeMs = this.#clock.monotonicMs() - state.since;
    this.#consecutiveFailures = uptimeMs >= backoffResetMs ? 1 : this.#consecutiveFailures + 1;
    this.#options.onChange({ kind: "died", how, restartInMs: this.#scheduleRestart() });
  }

  #scheduleRestart(): number | undefined {
    // After `kill` and an immediate `meridian start`, the restart request can arrive before the exit event.
    const isRequested = this.#clock.monotonicMs() - this.#restartRequestedAt < restartRequestWindowMs;
    if (!this.#options.restart && !isRequested) {
      this.#state = { phase: "down" };
      return undefined;
    }
    const delay = isRequested ? 0 : restartDelayMs(this.#consecutiveFailures);
    this.#state = {
      phase: "waiting",
      cancel: this.#clock.after(delay, () => void (this.#relaunched = this.#relaunch())),
    };
    return delay;
  }

  async #relaunch(): Promise<void> {
    try {
      await this.#launch();
    } catch (error) {
      if (this.#state.phase === "stopped") return;
      this.#consecutiveFailures += 1;
      const message = messageOf(error);
      this.#options.onChange({ kind: "start failed", message, restartInMs: this.#scheduleRestart() });
      return;
    }
    const pid = this.pid;
    if (pid !== undefined) this.#options.onChange({ kind: "started", pid });
  }
}

function forkChild(label: string, role: ChildRole, logPath: string): ChildProcess {
  const main = fileURLToPath(new URL("../main.js", import.meta.url));
  moveLargeLogAside(logPath);
  const log = openSync(logPath, "a", 0o600);
  try {
    const words = role.kind === "cluster" ? ["cluster", label] : ["parent"];
    const child = fork(main, words, { stdio: ["ignore", log, log, "ipc"], serialization: "json" });
    child.on("error", () => {}); // a failed spawn or send also shows as an exit or a disconnect
    child.send(role, () => {});
    return child;
  } finally {
    closeSync(log);
  }
}

function moveLargeLogAside(path: string): void {
  const size = statSync(path, { throwIfNoEntry: false })?.size ?? 0;
  if (size > logBytesMax) renameSync(path, `${path}.1`);
}

function firstReport(child: ChildProcess, clock: Clock): Promise<ChildReport> {
  return new Promise((resolve) => {
    const fail = (message: string): void => resolve({ kind: "failed", code: "StartFailed", message });
    const cancel = clock.after(readyTimeoutMs, () =>
      fail(`not ready within ${readyTimeoutMs / 1000} s; see its log`),
    );
    child.once("message", (message) => resolve(message as ChildReport));
    child.once("exit", (code, signal) => {
      cancel();
      // These signals are typical of a truncated or corrupt memory-mapped file.
      const isCrash = signal === "SIGBUS" || signal === "SIGSEGV" || signal === "SIGABRT";
      const remedy = isCrash
        ? "if its log shows no cause, its data folder may be corrupt: restore the folder, or move it away to start empty"
        : "see its log";
      fail(`exited during start-up (${signal ?? `exit code ${code}`}); ${remedy}`);
    });
    child.once("message", cancel);
    child.once("error", (error) => fail(`failed to start: ${error.message}`));
  });
}

async function endProcess(
  child: ChildProcess,
  options: { readonly clock: Clock; readonly forced: AbortSignal },
): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const kill = (): void => void child.kill("SIGKILL");
  const cancel = options.clock.after(stopTimeoutMs, kill);
  options.forced.addEventListener("abort", kill);
  const exited = new Promise<void>((resolve) => child.once("exit", () => resolve()));
  // Shows the child that the whole playground is stopping, so that it does not wait to announce a restart.
  if (child.connected) child.disconnect();
  child.kill(options.forced.aborted ? "SIGKILL" : "SIGTERM");
  await exited;
  cancel();
  options.forced.removeEventListener("abort", kill);
}
