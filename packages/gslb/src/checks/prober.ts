import type { Runtime } from "@meridian/runtime";
import type { ProbeResult } from "../decide/health/health-check-state.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import { FairSlots } from "./fair-slots.ts";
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

interface SharedProbe {
  readonly periodic: PeriodicProbe;
  readonly listeners: Set<ProbeListener>;
  readonly scope: TaskScope;
}

/** A probe holds its slot for at least this long, so that the concurrency limit also limits connections per second. */
const slotMsMin = 50;
const stopped = new Error("the probe has no listener left");

/** Repeats probes within the concurrency limit. Identical probes run once for all their listeners. */
export class Prober {
  readonly #runtime: Pick<Runtime, "clock" | "network" | "random">;
  readonly #tasks: TaskScope;
  readonly #slots: FairSlots<SharedProbe>;
  readonly #probes = new Map<string, SharedProbe>();
  readonly #finished = { responded: 0, failed: 0, discarded: 0 };

  constructor(
    runtime: Pick<Runtime, "clock" | "network" | "random">,
    { concurrency, tasks }: { readonly concurrency: number; readonly tasks: TaskScope },
  ) {
    this.#runtime = runtime;
    this.#tasks = tasks;
    this.#slots = new FairSlots(concurrency);
  }

  get counts(): ProbeCounts {
    return { running: this.#slots.running, waiting: this.#slots.waiting, finished: this.#finished };
  }

  /** Reports the results of a probe until the returned function is called. */
  listen(periodic: PeriodicProbe, listener: ProbeListener): () => void {
    const id = JSON.stringify(periodic);
    const shared = this.#probes.get(id) ?? this.#start(id, periodic);
    shared.listeners.add(listener);
    this.#slots.share(shared, [listener.tenant]);
    return () => {
      if (!shared.listeners.delete(listener) || shared.listeners.size > 0) return;
      this.#probes.delete(id);
      shared.scope.abort(stopped);
    };
  }

  #start(id: string, periodic: PeriodicProbe): SharedProbe {
    const shared = { periodic, listeners: new Set<ProbeListener>(), scope: this.#tasks.child() };
    this.#probes.set(id, shared);
    shared.scope.start("health check", (signal) => this.#repeat(shared, signal));
    return shared;
  }

  /** Each probe keeps a random phase, so that probes stay spread over the interval. Missed turns are skipped. */
  async #repeat(shared: SharedProbe, signal: AbortSignal): Promise<void> {
    const { clock, random } = this.#runtime;
    const { intervalMs } = shared.periodic;
    let dueMs = clock.monotonicMs() + random.float() * intervalMs;
    for (;;) {
      await clock.sleep(dueMs - clock.monotonicMs(), signal);
      await this.#runOnce(shared, signal);
      dueMs += Math.max(1, Math.ceil((clock.monotonicMs() - dueMs) / intervalMs)) * intervalMs;
    }
  }

  async #runOnce(shared: SharedProbe, signal: AbortSignal): Promise<void> {
    const { clock } = this.#runtime;
    const tenants = [...shared.listeners].map(({ tenant }) => tenant);
    using _slot = await this.#slots.acquire(shared, tenants, signal);
    const releaseMs = clock.monotonicMs() + slotMsMin;
    const result = await probe(this.#runtime, shared.periodic, signal);
    this.#finished[result?.kind ?? "discarded"]++;
    if (result !== undefined) for (const { onResult } of shared.listeners) onResult(result);
    const remainingMs = releaseMs - clock.monotonicMs();
    if (remainingMs > 0) await clock.sleep(remainingMs, signal);
  }
}
