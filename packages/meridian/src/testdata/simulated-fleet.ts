import { Authority, parseZoneFile, serveDns } from "@meridian/dns";
import { Simulation, type SimNode, type SimulationOptions } from "@meridian/runtime/sim";
import { Registry } from "prom-client";
import type { StartedCluster } from "../playground/cluster/cluster.ts";
import {
  defaultSettings,
  startSimulatedCluster,
  startSimulatedReplica,
  type ClusterConfig,
  type Settings,
} from "./simulated-cluster.ts";

/** Clusters and replicas in one simulation. Each method advances virtual time until it is done. */
export class SimulatedFleet {
  readonly simulation: Simulation;
  /** The running clusters and replicas. */
  readonly clusters: Map<string, StartedCluster> = new Map();
  /** The metrics registry of each one's latest start. */
  readonly registries: Map<string, Registry> = new Map();
  readonly nodes: Map<string, SimNode> = new Map();
  readonly #configs = new Map<string, ClusterConfig>();
  /** The cluster of each replica. */
  readonly #replicaOf = new Map<string, string>();
  /** The replicas that share their cluster's DNS address. */
  readonly #balanced = new Set<string>();

  constructor(options: SimulationOptions) {
    this.simulation = new Simulation(options);
  }

  /** Adds a node, on which `start` runs a cluster with this configuration. */
  add(name: string, address: string, config: ClusterConfig = {}): SimNode {
    const node = this.simulation.node({ name, addresses: [address] });
    this.nodes.set(name, node);
    this.#configs.set(name, config);
    return node;
  }

  /** Adds a node, on which `start` runs another operator and DNS server with the settings of `cluster`. */
  addReplica(name: string, address: string, cluster: string): void {
    this.add(name, address, this.#configs.get(cluster));
    this.#replicaOf.set(name, cluster);
  }

  /** Spreads the flows to a cluster's DNS address over it and this replica. Call it before the replica starts. */
  balance(replica: string): void {
    const cluster = this.#replicaOf.get(replica)!;
    this.#balanced.add(replica);
    this.simulation.balance({ address: this.nodes.get(cluster)!.addresses[0]!, port: 53 }, [
      cluster,
      replica,
    ]);
  }

  /** Starts a cluster or replica on its disk, and resolves when it answers. `settings` apply to this start only. */
  async start(name: string, settings: Settings = {}): Promise<StartedCluster> {
    const cluster = await this.launch(name, settings);
    await this.complete(cluster.ready);
    return cluster;
  }

  /** Like `start`, but the zones may not be served yet when this resolves. */
  async launch(name: string, changes: Settings = {}): Promise<StartedCluster> {
    const node = this.nodes.get(name)!;
    const config = this.#configs.get(name)!;
    const registry = new Registry();
    const settings = { ...config.settings, ...changes };
    const first = this.nodes.get(this.#replicaOf.get(name) ?? name)!;
    const cluster = await this.complete(
      first === node
        ? startSimulatedCluster(node, { ...config, settings, registry })
        : startSimulatedReplica(node, {
            registry,
            settings: { ...defaultSettings(first), ...settings },
            ...(this.#balanced.has(name) && { dns: [{ address: first.addresses[0]!, port: 53 }] }),
            connection: { origin: `http://${first.addresses[0]}:6443`, token: "token" },
          }),
    );
    this.clusters.set(name, cluster);
    this.registries.set(name, registry);
    return cluster;
  }

  /** Stops a cluster's components without announcing a restart. Its process and storage stay up. */
  async close(name: string): Promise<void> {
    const cluster = this.clusters.get(name);
    if (cluster !== undefined) await this.complete(cluster[Symbol.asyncDispose]());
    this.clusters.delete(name);
  }

  /** Restarts every component on the same storage. The zones may not be served yet when this resolves. */
  async restart(name: string): Promise<StartedCluster> {
    await this.close(name);
    return this.launch(name);
  }

  /** Shuts clusters down as on SIGTERM, which announces a restart. */
  async stop(...names: readonly string[]): Promise<void> {
    const shutDown = async (cluster: StartedCluster): Promise<void> => {
      await cluster.announceRestart(new AbortController().signal);
      await cluster[Symbol.asyncDispose]();
    };
    await this.complete(Promise.all(names.map((name) => shutDown(this.clusters.get(name)!))));
    for (const name of names) this.kill(name);
  }

  kill(name: string): void {
    this.nodes.get(name)!.crash("process");
    this.clusters.delete(name);
  }

  /** Cuts these clusters from all others for a while. */
  async isolate(names: readonly string[], ms: number): Promise<void> {
    for (const name of names)
      for (const other of this.clusters.keys())
        if (!names.includes(other)) this.simulation.partition(name, other);
    await this.pass(ms);
    this.simulation.heal();
  }

  /** Runs a plain DNS server with one zone on a node, and returns a function that stops it. */
  async serveZone({ runtime, addresses }: SimNode, zoneFile: string): Promise<() => Promise<void>> {
    const authority = new Authority(runtime);
    authority.setZone(parseZoneFile(zoneFile).zone!);
    const listen = [{ address: addresses[0]!, port: 53 }];
    const server = await this.complete(serveDns(runtime, { authority, listen }));
    return () => this.complete(server[Symbol.asyncDispose]());
  }

  /** Advances virtual time until `work` settles, for at most 120 s. */
  complete<T>(work: PromiseLike<T>): Promise<T> {
    return this.simulation.complete(Promise.resolve(work), { untilMs: this.simulation.nowMs + 120_000 });
  }

  pass(ms: number): Promise<void> {
    return this.simulation.run({ untilMs: this.simulation.nowMs + ms });
  }
}
