import type { Logger } from "../logger.ts";
import type { Runtime } from "../runtime.ts";
import { Boot } from "./boot.ts";
import type { Fabric } from "./fabric.ts";
import type { Host } from "./host.ts";
import type { SimDiskDevice } from "./sim-disk-device.ts";
import { SimClock } from "./sim-clock.ts";
import { SimDisk } from "./sim-disk.ts";
import { SimNetwork } from "./sim-network.ts";

/** The ways in which a node can crash. */
export type CrashKind =
  /** Power loss: peers are not notified, and the disk may lose unsynced data. */
  | "power"
  /** Like `kill -9`: the kernel resets connections, refuses new ones and keeps written data. */
  | "process";

/** The ways in which a node can be paused. */
export type PauseKind =
  /** The process is not scheduled, as with SIGSTOP or a long garbage collection. All clocks keep running. */
  | "process"
  /** The machine is suspended, like a paused VM. Its monotonic clock stops, but its wall clock keeps running. */
  | "machine";

export interface SimNodeOptions {
  readonly device: SimDiskDevice;
  readonly log: Logger;
  readonly clockRate: number;
}

/** A simulated machine and the process that runs on it. */
export class SimNode {
  readonly #fabric: Fabric;
  readonly #host: Host;
  readonly #options: SimNodeOptions;
  #runtime: Runtime | undefined;
  #boot: Boot | undefined;
  #boots = 0;
  #skewMs = 0;
  #pause: { readonly kind: PauseKind; readonly sinceMs: number } | undefined;

  constructor(fabric: Fabric, host: Host, options: SimNodeOptions) {
    this.#fabric = fabric;
    this.#host = host;
    this.#options = options;
    this.restart();
  }

  get name(): string {
    return this.#host.name;
  }

  get addresses(): readonly string[] {
    return this.#host.addresses;
  }

  get running(): boolean {
    return this.#boot !== undefined;
  }

  /** The runtime of the running process. Read it again after a restart, because the old runtime stays dead. */
  get runtime(): Runtime {
    if (this.#runtime === undefined) throw new Error(`node ${this.name} is down; restart it first`);
    return this.#runtime;
  }

  /** The node's disk, for fault injection through `conditions` and `fail`. It persists across crashes. */
  get disk(): SimDiskDevice {
    return this.#options.device;
  }

  /** How far the node's wall clock is ahead of the simulation's. Setting it makes the clock jump. */
  get skewMs(): number {
    return this.#skewMs;
  }

  set skewMs(skewMs: number) {
    this.#record(`clock ${skewMs}`);
    this.#skewMs = skewMs;
  }

  get paused(): boolean {
    return this.#pause !== undefined;
  }

  /** Pauses the process between two steps. None of its code runs until `resume`, and incoming events are queued. */
  pause(kind: PauseKind = "process"): void {
    if (this.#boot === undefined || this.#pause !== undefined) return;
    this.#record(`pause ${kind}`);
    this.#pause = { kind, sinceMs: this.#fabric.world.nowMs };
    this.#boot.pause();
  }

  /** Resumes after a `pause`. Overdue timers fire first, and then the queued events are delivered. */
  resume(): void {
    const boot = this.#boot;
    if (boot === undefined || this.#pause === undefined) return;
    this.#record("resume");
    const { world } = this.#fabric;
    const laterMs = this.#pause.kind === "machine" ? world.nowMs - this.#pause.sinceMs : 0;
    this.#pause = undefined;
    boot.suspendedMs += laterMs;
    const held = boot.resume();
    world.timers.resume(boot, { nowMs: world.nowMs, laterMs });
    for (const callback of held) world.timers.schedule(world.nowMs, () => boot.enter(callback), boot);
  }

  /** Kills the process immediately. Does nothing if the node is already down. */
  crash(kind: CrashKind = "power"): void {
    const boot = this.#boot;
    if (boot === undefined) return;
    this.#record(`crash ${kind}`);
    this.#boot = undefined;
    this.#pause = undefined;
    this.#runtime = undefined;
    this.#host.boot = undefined;
    this.#host.powered = kind === "process";
    boot.end();
    this.#fabric.world.timers.cancelOwnedBy(boot);
    this.#host.datagramPorts.releaseAll();
    this.#host.connectionPorts.releaseAll();
    for (const end of [...this.#host.wireEnds]) {
      end.die(kind === "process" ? "the peer's process exited" : undefined);
    }
    if (kind === "process") this.#options.device.loseProcess();
    else this.#options.device.losePower();
    for (const host of this.#fabric.hosts) this.#fabric.suspectBetween(host, this.#host);
  }

  /** Starts a new process on the same disk and addresses, crashing the running one first, and returns its runtime. */
  restart(): Runtime {
    this.crash();
    this.#boots++;
    this.#record("start");
    const { world } = this.#fabric;
    const boot = new Boot();
    const start = world.random(`monotonic/${this.name}`).below(1_000_000_000);
    this.#boot = boot;
    this.#host.boot = boot;
    this.#host.powered = true;
    this.#runtime = {
      clock: new SimClock(world, boot, {
        skewMs: () => this.#skewMs,
        monotonicStartMs: start,
        rate: this.#options.clockRate,
      }),
      random: world.random(`node/${this.name}/${this.#boots}`),
      network: new SimNetwork({ fabric: this.#fabric, host: this.#host, boot }, this.#options.log),
      disk: new SimDisk(world, boot, this.#options.device),
      log: this.#options.log,
    };
    return this.#runtime;
  }

  #record(event: string): void {
    this.#fabric.world.trace.add(this.#fabric.world.nowMs, `node ${this.name} ${event}`);
  }
}
