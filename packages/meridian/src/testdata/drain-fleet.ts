import { openMemoryStorage } from "@meridian/apiserver";
import { KubeClient } from "@meridian/controller";
import { Authority, parseZoneFile, serveDns } from "@meridian/dns";
import { gslbType, parseOperatorConfig } from "@meridian/gslb";
import { seriesEventType } from "@meridian/kube";
import { ClosingStack, type AnswerDatagram } from "@meridian/runtime";
import { Simulation, type SimNode } from "@meridian/runtime/sim";
import { Registry } from "prom-client";
import { drain, undrain, type DrainSession } from "../drain/drain-actions.ts";
import type { DrainScope } from "../drain/drain-options.ts";
import { realFleet } from "../drain/open-drain-fleet.ts";
import { startBalancer } from "../operator/balancer.ts";
import { startCluster, type Cluster } from "../playground/cluster/cluster.ts";
import { createBackend, createGslb, createIngress, setBackendReady } from "./demo-objects.ts";

export const zone = "cloud.example.com";
const keyFile = (fill: string): string =>
  `key "meridian-peers" { algorithm hmac-sha256; secret "${Buffer.alloc(32, fill).toString("base64")}"; };`;
const peerKeys: Partial<Record<ClusterKind, string>> = { keyed: keyFile("A"), miskeyed: keyFile("B") };

/**
 * `static` is a plain DNS server without a view or healthy targets, which is how an unhealthy k8gb cluster looks. A
 * `replica` named `eu2` is a second operator of `eu`.
 */
export type ClusterKind = "keyed" | "miskeyed" | "keyless" | "static" | "replica";

type Replica = Pick<Cluster, "client" | "authority" | "operator" | "ready">;

const geoTagOf = (name: string): string => name.replace(/\d$/, "");

/** Simulated clusters whose only address for each host is 192.0.2.N, so that answers can be read as geo tags. */
export class DrainTestFleet {
  readonly simulation: Simulation = new Simulation({ seed: 17 });
  readonly clusters: Map<string, Replica> = new Map();
  readonly registries: Map<string, Registry> = new Map();
  /** What the commands have printed. */
  readonly output: string[] = [];
  readonly #kinds: Readonly<Record<string, ClusterKind>>;
  readonly #tags: readonly string[];
  readonly #shutdowns = new Map<string, () => Promise<void>>();
  readonly #nodes = new Map<string, SimNode>();

  private constructor(kinds: Readonly<Record<string, ClusterKind>>) {
    this.#kinds = kinds;
    this.#tags = Object.keys(kinds);
  }

  /** Starts the clusters, each with the hosts `app` (round robin) and `main` (failover to `eu`). */
  static async open(
    kinds: Readonly<Record<string, ClusterKind>>,
    mainAnnotations: Readonly<Record<string, string>> = {},
  ): Promise<DrainTestFleet> {
    const fleet = new DrainTestFleet(kinds);
    for (const tag of fleet.#tags) {
      fleet.#nodes.set(tag, fleet.simulation.node({ name: tag, addresses: [fleet.#address(tag)] }));
      await fleet.start(tag);
    }
    for (const tag of fleet.clusters.keys()) {
      if (kinds[tag] === "replica") continue;
      await fleet.addHost(tag, "app");
      await fleet.addHost(tag, "main", {
        strategy: { type: "failover", primaryGeoTag: "eu" },
        annotations: mainAnnotations,
      });
    }
    await fleet.pass(40_000);
    return fleet;
  }

  get now(): number {
    return [...this.#nodes.values()].find(({ running }) => running)!.runtime.clock.now();
  }

  complete<T>(work: Promise<T>): Promise<T> {
    return this.simulation.complete(work, { untilMs: this.simulation.nowMs + 120_000 });
  }

  pass(ms: number): Promise<void> {
    return this.simulation.run({ untilMs: this.simulation.nowMs + ms });
  }

  /** Starts a cluster on its disk, and resolves when it answers. */
  async start(tag: string, settings: Readonly<Record<string, string>> = {}): Promise<void> {
    const node = this.#nodes.get(tag)!;
    const runtime = node.running ? node.runtime : node.restart();
    const address = this.#address(tag);
    const dns = { address, port: 53 };
    if (this.#kinds[tag] === "static") {
      const authority = new Authority(runtime);
      authority.setZone(
        parseZoneFile(`$ORIGIN ${zone}.\n@ 30 SOA ns.example.com. h 1 1 1 1 1\n@ 30 NS ns.example.com.\n`)
          .zone!,
      );
      await this.complete(serveDns(runtime, { authority, listen: [dns] }));
      return;
    }
    const registry = new Registry();
    const operatorEnvironment = { ...this.#settings(geoTagOf(tag)), ...settings };
    const startReplica = async (): Promise<Replica> => {
      const origin = `http://${this.#address(geoTagOf(tag))}:6443`;
      const client = new KubeClient(runtime, { origin, token: "token" });
      const config = parseOperatorConfig(operatorEnvironment).config!;
      const options = { client, config, registry, dns: [dns], from: address };
      const { authority, operator } = await startBalancer(runtime, options, new ClosingStack());
      return { client, authority, operator, ready: operator.ready };
    };
    const startFirst = async (): Promise<Replica> => {
      const first = await startCluster(runtime, {
        storage: await openMemoryStorage(runtime, { persistent: true }),
        token: "token",
        apiServer: { address, port: 6443 },
        operator: { address, port: 6444 },
        dns,
        registry,
        peerKey: peerKeys[this.#kinds[tag]!],
        operatorEnvironment,
      });
      this.#shutdowns.set(tag, async () => {
        await first.announceRestart(new AbortController().signal);
        await first[Symbol.asyncDispose]();
      });
      return first;
    };
    const cluster = await this.complete(this.#kinds[tag] === "replica" ? startReplica() : startFirst());
    this.clusters.set(tag, cluster);
    this.registries.set(tag, registry);
    await this.complete(cluster.ready);
  }

  /** Cuts these clusters from all others for a while. */
  async isolate(names: readonly string[], ms: number): Promise<void> {
    for (const name of names)
      for (const other of this.clusters.keys())
        if (!names.includes(other)) this.simulation.partition(name, other);
    await this.pass(ms);
    this.simulation.heal();
  }

  skewClock(tag: string, ms: number): void {
    this.#nodes.get(tag)!.skewMs = ms;
  }

  /** Shuts clusters down as on SIGTERM, which announces a restart. Not for a `replica`. */
  async stop(...tags: readonly string[]): Promise<void> {
    await this.complete(Promise.all(tags.map((tag) => this.#shutdowns.get(tag)!())));
    for (const tag of tags) this.kill(tag);
  }

  kill(tag: string): void {
    this.#nodes.get(tag)!.crash("process");
    this.clusters.delete(tag);
  }

  /** Replaces a cluster with a server that answers every query with an rcode. */
  async failWith(tag: string, rcode: number): Promise<void> {
    this.kill(tag);
    const answer: AnswerDatagram = (...[input, offset, length, , output]) => {
      output.set(input.subarray(offset, offset + length));
      output.set([output[2]! | 0x80, rcode], 2);
      return length;
    };
    const { network } = this.#nodes.get(tag)!.restart();
    await this.complete(network.serveUdp({ address: this.#address(tag), port: 53, answer }));
  }

  async addHost(
    tag: string,
    name: string,
    {
      strategy = { type: "roundRobin" },
      annotations = {},
    }: { readonly strategy?: object; readonly annotations?: Readonly<Record<string, string>> } = {},
  ): Promise<void> {
    const { client } = this.clusters.get(tag)!;
    const exposed = { "k8gb.io/exposed-ip-addresses": `192.0.2.${this.#tags.indexOf(tag) + 1}` };
    await this.complete(createBackend(client, name));
    await this.complete(createIngress(client, name));
    await this.complete(createGslb(client, name, { strategy, annotations: { ...exposed, ...annotations } }));
  }

  async annotate(
    tag: string,
    name: string,
    annotations: Readonly<Record<string, string | null>>,
  ): Promise<void> {
    const { client } = this.clusters.get(tag)!;
    await this.complete(
      client.patch(
        gslbType,
        { namespace: "demo", name },
        { type: "merge", body: { metadata: { annotations } } },
      ),
    );
  }

  async setReady(tag: string, name: string, ready: boolean): Promise<void> {
    await this.complete(setBackendReady(this.clusters.get(tag)!.client, name, ready));
  }

  /** The clusters in one cluster's answer, such as `eu+us`. */
  answer(tag: string, name: string): string {
    const sets = this.clusters.get(tag)!.authority.zone(zone)?.recordSetsOf(`${name}.${zone}`) ?? [];
    const tags = sets.flatMap(({ data }) => data).map((ip) => this.#tags[Number(ip.split(".")[3]) - 1]!);
    return tags.sort().join("+");
  }

  /** The distinct answers of the running clusters, so one item if they agree. */
  answers(name: string): readonly string[] {
    return [...new Set([...this.clusters.keys()].map((tag) => this.answer(tag, name)))];
  }

  /** Runs `action`, and returns every distinct answer that a cluster had at any step of the simulation. */
  async answersDuring(name: string, action: () => Promise<void>): Promise<readonly string[]> {
    const seen = new Set<string>();
    const stop = this.simulation.onStep(() => this.answers(name).forEach((answer) => seen.add(answer)));
    await action();
    stop();
    return [...seen].sort();
  }

  /** The events on ConfigMaps, as `reason: message`. */
  async events(tag: string): Promise<readonly string[]> {
    const { items } = await this.complete(
      this.clusters.get(tag)!.client.list(seriesEventType, { namespace: "k8gb" }),
    );
    return items
      .filter(({ regarding }) => regarding?.kind === "ConfigMap")
      .map(({ reason, note }) => `${reason}: ${note}`)
      .sort();
  }

  /** Does what `meridian drain --context <tag>` does. */
  drain(
    tag: string,
    { forMs, ...scope }: DrainScope & { readonly forMs?: number; readonly reason?: string },
  ): Promise<void> {
    const until = forMs === undefined ? undefined : this.now + forMs;
    return this.complete(this.#session(tag).then((session) => drain({ ...scope, until }, session)));
  }

  undrain(tag: string, scope: DrainScope): Promise<boolean> {
    return this.complete(this.#session(tag).then((session) => undrain(scope, session)));
  }

  async #session(tag: string): Promise<DrainSession> {
    const print = (line: string): void => void this.output.push(line);
    const fleet = await realFleet(this.#nodes.get(tag)!.runtime.clock, [
      { name: tag, client: this.clusters.get(tag)!.client, namespace: undefined },
    ]);
    return { fleet, terminal: { print, printError: print }, now: this.now };
  }

  #settings(geoTag: string): Readonly<Record<string, string>> {
    const peers = this.#tags.filter((other) => geoTagOf(other) !== geoTag);
    return {
      CLUSTER_GEO_TAG: geoTag,
      EXT_GSLB_CLUSTERS_GEO_TAGS: [...new Set(this.#tags.map(geoTagOf))].join(","),
      DNS_ZONES: `example.com:${zone}:30`,
      MERIDIAN_DNS_ADDRESSES: this.#address(geoTag),
      MERIDIAN_PEERS: peers.map((other) => `${geoTagOf(other)}=${this.#address(other)}:53`).join(","),
      MERIDIAN_LEADER_ELECTION: String(Object.values(this.#kinds).includes("replica")),
    };
  }

  #address(tag: string): string {
    return `10.0.0.${this.#tags.indexOf(tag) + 1}`;
  }
}
