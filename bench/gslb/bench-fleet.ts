import { forEachParallel } from "@meridian/runtime";
import { AnswerProbe, type WantedAnswer } from "./answer-probe.ts";
import { ClusterProcess, type ClusterProgram } from "./cluster-process.ts";
import { machineMs, type ClusterConfig, type ClusterCounts } from "./cluster-protocol.ts";
import { freeNetwork, endpointsOf, tagsOf, targetOf } from "./fleet-addresses.ts";
import { openParentSocket } from "./parent-socket.ts";

export interface FleetPlan {
  readonly program: ClusterProgram;
  readonly clusters: number;
  /** How many of the clusters, counted from the end, are unmeasured stubs. */
  readonly standIns: number;
  /** Gslbs per cluster. */
  readonly gslbs: number;
  /** Additional applications that exist from the start but get their Gslb later. */
  readonly more: number;
  readonly periodSeconds: number;
  readonly strategy?: ClusterConfig["strategy"];
  /** How long the fleet must be idle to count as settled. */
  readonly quietMs?: number | undefined;
  /** Additional operator settings. */
  readonly environment?: Readonly<Record<string, string>>;
}

/** Clusters prepared concurrently. More than the number of cores would not be faster. */
const prepareConcurrency = 2;
/** Hosts that are probed to confirm that startup is complete. */
const probedHosts = 50;
/** Longer than the grace period in which a new Gslb does not report missing peers. */
const defaultQuietMs = 6_000;
const startWithinMs = 900_000;

/** Several clusters with the same applications, each in its own process. */
export class BenchFleet implements AsyncDisposable {
  readonly plan: FleetPlan;
  readonly tags: readonly string[];
  readonly probe: AnswerProbe = new AnswerProbe();
  /** Time until each cluster answered, with all starting at once. */
  readonly startMs: number[] = [];
  /** Mean CPU time per cluster for the start. */
  startCpuMs = 0;
  readonly #network = freeNetwork();
  readonly #clusters: ClusterProcess[];
  readonly #unmeasured: Set<string>;
  #parent: Disposable | undefined;

  private constructor(plan: FleetPlan) {
    this.plan = plan;
    this.tags = tagsOf(plan.clusters);
    this.#unmeasured = new Set(this.tags.slice(plan.clusters - plan.standIns));
    this.#clusters = this.tags.map(
      (tag) => new ClusterProcess(tag, this.#unmeasured.has(tag) ? "stand-in-cluster" : plan.program),
    );
  }

  /** Starts all clusters, and resolves when all of them return the same answers. */
  static async start(plan: FleetPlan): Promise<BenchFleet> {
    const fleet = new BenchFleet(plan);
    try {
      await fleet.#start();
    } catch (error) {
      await fleet[Symbol.asyncDispose]();
      throw error;
    }
    return fleet;
  }

  cluster(tag: string): ClusterProcess {
    return this.#clusters.find((cluster) => cluster.tag === tag)!;
  }

  /** The measured clusters: those that are not stubs, killed or halted. */
  get live(): readonly ClusterProcess[] {
    return this.#clusters.filter(({ tag }) => !this.#unmeasured.has(tag));
  }

  /** Kills a cluster so that its ports refuse connections, or halts it so that they time out. */
  async lose(tag: string, how: "killed" | "halted"): Promise<void> {
    this.#unmeasured.add(tag);
    if (how === "halted") this.cluster(tag).halt();
    else await this.cluster(tag).kill();
  }

  /** Undoes `lose`, and resolves when the cluster answers. A killed cluster starts from freshly created objects. */
  async recover(tag: string, how: "killed" | "halted"): Promise<void> {
    if (how === "halted") this.cluster(tag).resume();
    else {
      const cluster = new ClusterProcess(tag, this.plan.program);
      this.#clusters[this.tags.indexOf(tag)] = cluster;
      await this.#prepare(cluster);
      await cluster.call("start");
    }
    this.#unmeasured.delete(tag);
  }

  /** The answer that each live cluster should return for a host, depending on whether the cluster `of` is ready. */
  wanted(index: number, isReady: boolean, of: string = this.tags[0]!): readonly WantedAnswer[] {
    const addressCount = this.plan.strategy === "roundRobin" ? this.tags.length : 1;
    const common = { index, target: targetOf(of), isReady, addressCount };
    return this.live.map(({ tag }) => ({ ...common, address: endpointsOf(this.#network, tag).dns.address }));
  }

  /** Returns up to `countMax` evenly spaced indexes of the applications that have a Gslb from the start. */
  spreadIndexes(countMax: number): readonly number[] {
    const { gslbs } = this.plan;
    const count = Math.min(gslbs, countMax);
    return Array.from({ length: count }, (_, at) => Math.round((at * (gslbs - 1)) / Math.max(1, count - 1)));
  }

  async counts(): Promise<readonly ClusterCounts[]> {
    return Promise.all(this.live.map((cluster) => cluster.call("counts")));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.probe[Symbol.dispose]();
    this.#parent?.[Symbol.dispose]();
    await Promise.all(this.#clusters.map((cluster) => cluster.kill()));
  }

  #prepare(cluster: ClusterProcess): Promise<void> {
    const { gslbs, more, periodSeconds, strategy, environment } = this.plan;
    return cluster.call("prepare", {
      tag: cluster.tag,
      tags: this.tags,
      network: this.#network,
      periodSeconds,
      strategy,
      environment,
      applications: gslbs + more,
      gslbs,
    });
  }

  async #start(): Promise<void> {
    this.#parent = await openParentSocket(this.#network, this.plan.clusters);
    await forEachParallel(this.#clusters, prepareConcurrency, (cluster) => this.#prepare(cluster));
    const cpuMs = async (): Promise<number> =>
      (await this.counts()).reduce((sum, counts) => sum + counts.cpuMs, 0) / this.live.length;
    const before = await cpuMs();
    const started = this.live.map(async (cluster) => this.startMs.push(await cluster.call("start")));
    await Promise.all(started);
    this.startCpuMs = (await cpuMs()) - before;
    // Settle before probing. Hundreds of probes a second would queue in a busy cluster's socket and delay its peers'
    // queries.
    await this.settled();
    const wanted = this.spreadIndexes(probedHosts).flatMap((index) => this.wanted(index, true));
    await this.probe.until(wanted, { intervalMs: 50, timeoutMs: startWithinMs });
    await this.settled();
  }

  /**
   * Waits until no cluster has reconciled or written anything for `quietMs`.
   *
   * @returns the time of the last activity, accurate to a second
   */
  async settled(): Promise<number> {
    const endMs = machineMs() + startWithinMs;
    const { quietMs = defaultQuietMs } = this.plan;
    let last = { counts: "", atMs: 0 };
    while (machineMs() < endMs) {
      const counts = (await this.counts())
        .map(({ apiWrites, reconciles }) => `${apiWrites} ${reconciles}`)
        .join();
      if (counts !== last.counts) last = { counts, atMs: machineMs() };
      else if (machineMs() - last.atMs >= quietMs) return last.atMs;
      await new Promise((resolve) => setTimeout(resolve, 1000));
    }
    throw new Error(`the fleet did not settle within ${startWithinMs} ms`);
  }
}
