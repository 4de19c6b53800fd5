import type { Endpoint } from "../endpoint.ts";
import type { LogFields, Logger } from "../logger.ts";
import type { Random } from "../random.ts";
import { Fabric, defaultTcpConditions, type TcpConditions } from "./fabric.ts";
import { Host } from "./host.ts";
import { Links, defaultLinkConditions, type LinkConditions } from "./links.ts";
import { SimDiskDevice, type DiskConditions } from "./sim-disk-device.ts";
import { Prng } from "./prng.ts";
import { SimNode } from "./sim-node.ts";
import { TimerQueue } from "./timer-queue.ts";
import { Trace } from "./trace.ts";
import type { World } from "./world.ts";

/** One line that a simulated node logged. */
export interface SimLogLine {
  readonly timeMs: number;
  readonly node: string;
  readonly level: "error" | "warn" | "info" | "debug";
  readonly message: string;
  readonly fields: LogFields;
}

/** Options of a {@link Simulation}. The same options give the same run. */
export interface SimulationOptions {
  /** The seed of all randomness in the run. */
  readonly seed: number;
  /** The wall time at the start, in milliseconds since the epoch. Default: 2026-01-01T00:00:00Z. */
  readonly startTimeMs?: number | undefined;
  /** Default conditions of the links between nodes. Default: 1 to 10 ms delay and no loss. */
  readonly link?: Partial<LinkConditions>;
  readonly tcp?: Partial<TcpConditions>;
  readonly disk?: Partial<DiskConditions>;
  readonly onLog?: (line: SimLogLine) => void;
  /** Called with each line of the trace, e.g. to compare two runs that should be identical. */
  readonly onTrace?: (line: string) => void;
}

/** Stop conditions of a run. The first one that is met ends it. */
export interface RunOptions {
  /** Runs until this virtual time, and leaves the clock there. */
  readonly untilMs?: number;
  /** Runs until this returns true. It is checked before the first step and after each step. */
  readonly until?: () => boolean;
}

/** Options of {@link Simulation.node}. */
export interface NodeOptions {
  readonly name: string;
  /** The node's IP addresses, which must be unique. Every node also has its own 127.0.0.1 and ::1. */
  readonly addresses: readonly string[];
  readonly skewMs?: number;
  /** The speed of the node's clocks: 1.01 runs 1% fast. Default 1. */
  readonly clockRate?: number;
  readonly disk?: Partial<DiskConditions>;
}

/**
 * Runs several nodes in one process from a seed, with virtual time, a virtual network and disks that lose unsynced
 * data.
 *
 * One timer fires at a time, and all resulting promises settle before the next. If the nodes do all I/O through their
 * `Runtime`, the same seed gives the same run, byte for byte. Each link, node and disk has its own random source, so a
 * new draw in one does not affect the others.
 *
 * A crashed node's timers never fire, its promises stay pending, and its sockets and abort listeners are removed.
 * `serveUdp` overwrites its buffers after each call, to expose code that keeps them. Unlike on Linux, keepalive also
 * probes while data is unacknowledged.
 */
export class Simulation {
  readonly seed: number;
  readonly #world: VirtualWorld;
  readonly #fabric: Fabric;
  readonly #links: Links;
  readonly #options: SimulationOptions;
  readonly #observers = new Set<() => void>();
  #running = false;
  #steps = 0;

  constructor(options: SimulationOptions) {
    this.seed = options.seed;
    this.#options = options;
    this.#world = new VirtualWorld(options);
    this.#links = new Links({ ...defaultLinkConditions, ...options.link });
    this.#fabric = new Fabric(this.#world, this.#links, { ...defaultTcpConditions, ...options.tcp });
  }

  /** Virtual milliseconds since the start. */
  get nowMs(): number {
    return this.#world.nowMs;
  }

  /** The number of timers that have fired. */
  get steps(): number {
    return this.#steps;
  }

  /** The number of pending timers. */
  get pendingTimers(): number {
    return this.#world.timers.size;
  }

  /** A hash of all events so far. It is the same for the same seed and scenario. */
  get traceHash(): string {
    return this.#world.trace.hash;
  }

  /** Returns a random source for the scenario itself. Each purpose has an independent one. */
  random(purpose: string): Random {
    return this.#world.random(`scenario/${purpose}`);
  }

  /** Adds a machine, and starts its process. */
  node(options: NodeOptions): SimNode {
    const { name, addresses } = options;
    const host = new Host(name, addresses, this.#world.random(`ports/${name}`));
    this.#fabric.add(host);
    const conditions: DiskConditions = {
      latencyMs: { min: 0.05, max: 2 },
      unsyncedSurvival: 0.5,
      ...this.#options.disk,
      ...options.disk,
    };
    const device = new SimDiskDevice(this.#world.random(`disk/${name}`), conditions);
    const node = new SimNode(this.#fabric, host, {
      device,
      log: this.#logger(name, {}),
      clockRate: options.clockRate ?? 1,
    });
    if (options.skewMs !== undefined) node.skewMs = options.skewMs;
    return node;
  }

  /**
   * Spreads the flows to `endpoint` over the named nodes by source port, like a load balancer without health checks. Each
   * of them must bind that endpoint.
   */
  balance(endpoint: Endpoint, nodes: readonly string[]): void {
    this.#fabric.balance(
      endpoint,
      nodes.map((name) => this.#fabric.host(name)),
    );
  }

  /** Calls `act` at a virtual time, regardless of node crashes. Returns a function that cancels the call. */
  schedule(atMs: number, act: () => void): () => void {
    const timer = this.#world.timers.schedule(Math.max(atMs, this.nowMs), act);
    return () => this.#world.timers.cancel(timer);
  }

  /** Calls `observer` after each step, once all promises have settled. If it throws, the run fails. */
  onStep(observer: () => void): () => void {
    this.#observers.add(observer);
    return () => this.#observers.delete(observer);
  }

  /** Updates the conditions of the links between `a` and `b`, in both directions. Omitted fields keep their values. */
  setLink(a: string, b: string, conditions: Partial<LinkConditions>): void {
    this.#links.setConditions(a, b, conditions);
    this.#links.setConditions(b, a, conditions);
  }

  /** Cuts the links between two nodes, or only the one from `a` to `b`. Packets are dropped silently. */
  partition(a: string, b: string, direction: "both" | "one" = "both"): void {
    const [hostA, hostB] = [this.#fabric.host(a), this.#fabric.host(b)];
    this.#record(`cut ${a} ${b} ${direction}`);
    this.#links.cut(a, b);
    if (direction === "both") this.#links.cut(b, a);
    this.#fabric.suspectBetween(hostA, hostB);
  }

  /** Cuts a node off from all others. */
  isolate(name: string): void {
    for (const other of this.#fabric.hosts) if (other.name !== name) this.partition(name, other.name);
  }

  /** Restores the links between two nodes, or all links. */
  heal(a?: string, b?: string): void {
    this.#record(`heal ${a ?? "all"} ${b ?? ""}`);
    if (a === undefined) return this.#links.healAll();
    for (const other of b === undefined ? this.#fabric.hosts.map((host) => host.name) : [b]) {
      this.#links.heal(a, other);
      this.#links.heal(other, a);
    }
  }

  /**
   * Advances virtual time. Without `untilMs` and `until`, it runs until no timers are pending.
   *
   * Rejects if a timer callback or an observer throws, or if `until` was given but never returned true.
   */
  async run(options: RunOptions = {}): Promise<void> {
    if (this.#running) throw new Error("the simulation is already running; await the previous run first");
    this.#running = true;
    try {
      await this.#run(options);
    } finally {
      this.#running = false;
    }
  }

  /** Advances virtual time until the promise settles, and returns its result. */
  async complete<T>(promise: Promise<T>, options: { readonly untilMs?: number } = {}): Promise<T> {
    let settled = false;
    const note = (): void => {
      settled = true;
    };
    promise.then(note, note);
    await this.run({ ...options, until: () => settled });
    return promise;
  }

  async #run({ untilMs = Infinity, until }: RunOptions): Promise<void> {
    await settle();
    this.#observe();
    while (until?.() !== true) {
      const timer = this.#world.timers.take(untilMs);
      if (timer === undefined) {
        if (Number.isFinite(untilMs)) this.#world.nowMs = Math.max(this.nowMs, untilMs);
        if (until === undefined) return;
        throw new Error(
          `at ${this.nowMs.toFixed(3)} ms of seed ${this.seed} the awaited condition is still false, ` +
            (Number.isFinite(untilMs) ? "and the time limit was reached" : "and no timers are pending"),
        );
      }
      this.#world.nowMs = timer.atMs;
      this.#steps++;
      timer.callback();
      await settle();
      this.#observe();
    }
  }

  #observe(): void {
    for (const observer of this.#observers) observer();
  }

  #record(event: string): void {
    this.#world.trace.add(this.nowMs, event);
  }

  #logger(node: string, bound: LogFields): Logger {
    const at = (level: SimLogLine["level"]) => (message: string, fields?: LogFields) => {
      this.#record(`log ${node} ${level} ${message}`);
      this.#options.onLog?.({ timeMs: this.nowMs, node, level, message, fields: { ...bound, ...fields } });
    };
    return {
      error: at("error"),
      warn: at("warn"),
      info: at("info"),
      debug: at("debug"),
      child: (fields) => this.#logger(node, { ...bound, ...fields }),
    };
  }
}

class VirtualWorld implements World {
  nowMs = 0;
  readonly startTimeMs: number;
  readonly timers: TimerQueue = new TimerQueue();
  readonly trace: Trace;
  readonly #seed: number;
  readonly #sources = new Map<string, Prng>();

  constructor(options: SimulationOptions) {
    this.#seed = options.seed;
    this.startTimeMs = options.startTimeMs ?? 1_767_225_600_000;
    this.trace = new Trace(options.onTrace);
  }

  random(purpose: string): Prng {
    return this.#sources.getOrInsertComputed(purpose, () => new Prng(this.#seed, purpose));
  }
}

/** Waits for all pending promise callbacks: the next event loop turn only starts once the microtask queue is empty. */
function settle(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
