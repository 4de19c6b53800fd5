import { hash } from "node:crypto";
import type { Runtime } from "@meridian/runtime";
import type { ProbeResult } from "../decide/health/health-check-state.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import { FairSlots } from "../tasks/fair-slots.ts";
import { probe, type ProbeRequest } from "./probe.ts";

/** A probe that is repeated. */
export interface PeriodicProbe extends ProbeRequest {
  readonly intervalMs: number;
}

export interface ProbeListener {
  readonly tenant: string;
  readonly onResult: (result: ProbeResult) => void;
}

/** The activity of active health checks, for metrics. */
export interface ProbeCounts {
  readonly running: number;
  /** Probes that are due and wait for a free slot. */
  readonly waiting: number;
  /** Probes since startup, by outcome. A probe is discarded if its failure may lie in this process. */
  readonly finished: Readonly<Record<"responded" | "failed" | "discarded", number>>;
}

/** There can be tens of thousands, so a probe has a task and an abort signal only while it holds a slot. */
interface SharedProbe {
  readonly periodic: PeriodicProbe;
  readonly listeners: Set<ProbeListener>;
  /** In monotonic milliseconds. */
  dueMs: number;
  /** Cancels the timer or the running task. */
  cancel: (() => void) | undefined;
}

/** A probe holds its slot for at least this long, so that the concurrency limit also limits connections per second. */
const slotMsMin = 50;
/**
 * Probes that start in one iteration of the event loop. A TLS handshake takes milliseconds of CPU time, and a failover
 * needs several iterations.
 */
const startsMax = 2;
const warningIntervalMs = 300_000;
const stopped = new Error("the probe has ended");

/** Repeats probes within the concurrency limit. Identical probes run once for all their listeners. */
export class Prober {
  readonly #runtime: Pick<Runtime, "clock" | "network" | "random" | "log">;
  readonly #tasks: TaskScope;
  readonly #concurrency: number;
  readonly #slots: FairSlots<SharedProbe>;
  readonly #probes = new Map<string, SharedProbe>();
  readonly #finished = { responded: 0, failed: 0, discarded: 0 };
  #warnedAtMs = -Infinity;

  constructor(
    runtime: Pick<Runtime, "clock" | "network" | "random" | "log">,
    { concurrency, tasks }: { readonly concurrency: number; readonly tasks: TaskScope },
  ) {
    this.#runtime = runtime;
    this.#tasks = tasks;
    this.#concurrency = concurrency;
    this.#slots = new FairSlots(concurrency, { jobs: startsMax, clock: runtime.clock });
    tasks.signal.addEventListener("abort", () => this.#probes.forEach((shared) => this.#stop(shared)));
  }

  get counts(): ProbeCounts {
    return { running: this.#slots.running, waiting: this.#slots.waiting, finished: this.#finished };
  }

  /** Reports the results of a probe until the returned function is called. */
  listen(periodic: PeriodicProbe, listener: ProbeListener): () => void {
    const id = hash("sha256", JSON.stringify(periodic), "binary");
    const shared = this.#probes.get(id) ?? this.#start(id, periodic);
    shared.listeners.add(listener);
    this.#slots.share(shared, [listener.tenant]);
    return () => {
      if (!shared.listeners.delete(listener) || shared.listeners.size > 0) return;
      this.#probes.delete(id);
      this.#stop(shared);
    };
  }

  /** Each probe keeps a random phase, so that probes stay spread over the interval. */
  #start(id: string, periodic: PeriodicProbe): SharedProbe {
    const { clock, random } = this.#runtime;
    const dueMs = clock.monotonicMs() + random.float() * periodic.intervalMs;
    const shared = { periodic, listeners: new Set<ProbeListener>(), dueMs, cancel: undefined };
    this.#probes.set(id, shared);
    if (!this.#tasks.signal.aborted) this.#schedule(shared);
    return shared;
  }

  #stop(shared: SharedProbe): void {
    this.#slots.cancel(shared);
    shared.cancel?.();
  }

  #schedule(shared: SharedProbe): void {
    const { clock } = this.#runtime;
    shared.cancel = clock.after(shared.dueMs - clock.monotonicMs(), () => {
      shared.cancel = undefined;
      const tenants = new Set([...shared.listeners].map(({ tenant }) => tenant));
      this.#slots.request(shared, tenants, (slot) => this.#run(shared, slot));
    });
  }

  #warnIfLate({ dueMs, periodic }: SharedProbe): void {
    const { clock, log } = this.#runtime;
    const waitedMs = clock.monotonicMs() - dueMs;
    if (waitedMs <= periodic.intervalMs || this.#slots.waiting === 0) return;
    if (clock.monotonicMs() - this.#warnedAtMs < warningIntervalMs) return;
    this.#warnedAtMs = clock.monotonicMs();
    log.warn("health checks run late, so failures and recoveries are noticed late", {
      probes: this.#probes.size,
      waiting: this.#slots.waiting,
      waitedSeconds: Math.round(waitedMs / 1000),
      concurrency: this.#concurrency,
      remedy:
        "raise --health-check-concurrency, add CPU if that is used up, or lengthen the checks' intervals",
    });
  }

  /** Probes once and schedules the next probe. Missed intervals are skipped. */
  #run(shared: SharedProbe, slot: Disposable): void {
    this.#warnIfLate(shared);
    const { intervalMs } = shared.periodic;
    const scope = this.#tasks.child();
    shared.cancel = () => scope.abort(stopped);
    scope.start("health check", async (signal) => {
      using _slot = slot;
      await this.#runOnce(shared, signal);
      if (signal.aborted) return;
      scope.abort(stopped);
      const lateMs = this.#runtime.clock.monotonicMs() - shared.dueMs;
      shared.dueMs += Math.max(1, Math.ceil(lateMs / intervalMs)) * intervalMs;
      this.#schedule(shared);
    });
  }

  async #runOnce(shared: SharedProbe, signal: AbortSignal): Promise<void> {
    const { clock } = this.#runtime;
    const releaseMs = clock.monotonicMs() + slotMsMin;
    const result = await probe(this.#runtime, shared.periodic, signal);
    this.#finished[result?.kind ?? "discarded"]++;
    if (result !== undefined) for (const { onResult } of shared.listeners) onResult(result);
    const remainingMs = releaseMs - clock.monotonicMs();
    if (remainingMs > 0) await clock.sleep(remainingMs, signal);
  }
}
