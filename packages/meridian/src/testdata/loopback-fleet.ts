import { openMemoryStorage } from "@meridian/apiserver";
import { DnsClient, type Verdict } from "@meridian/dns";
import { silentLogger, type Endpoint, type Runtime } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { startCluster, type Cluster } from "../playground/cluster/cluster.ts";
import { createBackend, createGslb, createIngress, createPeerKey, setBackendReady } from "./demo-objects.ts";
import { freePort } from "./free-port.ts";

const address = "127.0.0.1";
export const zoneName = "cloud.example.com";

/** Clusters in this process, over real sockets of the loopback address. */
export class LoopbackFleet implements AsyncDisposable {
  readonly runtime: Runtime = nodeRuntime({ dataFolder: "/nonexistent", log: silentLogger });
  readonly clusters: Map<string, Cluster> = new Map();
  readonly dns: Map<string, Endpoint> = new Map();
  readonly #storages: AsyncDisposable[] = [];
  readonly #client = new DnsClient(this.runtime, { from: address });

  /** Picks a DNS address for each cluster, whether Meridian or k8gb. */
  static async open(tags: readonly string[]): Promise<LoopbackFleet> {
    const fleet = new LoopbackFleet();
    for (const tag of tags) fleet.dns.set(tag, { address, port: await freePort() });
    return fleet;
  }

  /** Starts a cluster, and resolves when it is ready. */
  async start(tag: string, settings: Readonly<Record<string, string>> = {}): Promise<Cluster> {
    const peers = [...this.dns].filter(([other]) => other !== tag);
    const storage = await openMemoryStorage(this.runtime, { persistent: false });
    this.#storages.push(storage);
    const cluster = await startCluster(this.runtime, {
      storage,
      token: "token",
      apiServer: { address, port: await freePort() },
      operator: { address, port: await freePort() },
      dns: this.dns.get(tag)!,
      operatorEnvironment: {
        CLUSTER_GEO_TAG: tag,
        EXT_GSLB_CLUSTERS_GEO_TAGS: [...this.dns.keys()].join(","),
        DNS_ZONES: `example.com:${zoneName}:30`,
        MERIDIAN_DNS_ADDRESSES: address,
        MERIDIAN_PEERS: peers.map(([other, { port }]) => `${other}=${address}:${port}`).join(","),
        ...settings,
      },
    });
    this.clusters.set(tag, cluster);
    await cluster.ready;
    return cluster;
  }

  /** Installs the fleet's key in the given clusters, by default all. */
  async shareKey(tags: Iterable<string> = this.clusters.keys()): Promise<void> {
    for (const tag of tags) await createPeerKey(this.clusters.get(tag)!.client);
  }

  /** Creates a Gslb with its Ingress, Service and endpoint. */
  async apply(
    tag: string,
    app: {
      readonly name: string;
      readonly strategy: object;
      readonly targets: readonly string[];
      readonly ready?: boolean;
    },
  ): Promise<void> {
    const { client } = this.clusters.get(tag)!;
    const { name, strategy, targets, ready = true } = app;
    await createBackend(client, name, { ready });
    await createIngress(client, name, { targets });
    await createGslb(client, name, { strategy });
  }

  /** Sets the readiness of an application's only endpoint. */
  async setReady(tag: string, name: string, ready: boolean): Promise<void> {
    await setBackendReady(this.clusters.get(tag)!.client, name, ready);
  }

  /** Queries a DNS server. */
  ask(tag: string, name: string, type = "A"): Promise<Verdict> {
    return this.#client.query({ name, type, servers: [this.dns.get(tag)!], deadlineMs: 2_000 });
  }

  /** The sorted addresses in the answer, or the kind of response if there are none. */
  async answer(tag: string, name: string): Promise<string> {
    const verdict = await this.ask(tag, name);
    if (verdict.state !== "answered") return verdict.state;
    const targets = verdict.records.map(({ data }) => data).sort();
    return targets.length === 0 ? verdict.outcome : targets.join(" ");
  }

  /** Polls `read` until its value matches. Unlike `eventually`, it fails at once if `read` throws. */
  async until<T>(read: () => Promise<T> | T, predicate: (value: T) => boolean): Promise<T> {
    for (let tries = 0; ; tries++) {
      const value = await read();
      if (predicate(value)) return value;
      if (tries === 600) throw new Error(`timed out; last value: ${JSON.stringify(value)}`);
      await this.runtime.clock.sleep(25);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const cluster of this.clusters.values()) await cluster[Symbol.asyncDispose]();
    for (const storage of this.#storages) await storage[Symbol.asyncDispose]();
    await this.#client[Symbol.asyncDispose]();
  }
}
