import { parseTsigKeyFile } from "@meridian/dns";
import { parseWitnessConfig, startWitness, type WitnessConfig } from "@meridian/gslb/internal/witness";
import {
  createBackend,
  createGslb,
  createIngress,
  setBackendReady,
} from "@meridian/meridian/internal/testdata/demo-objects";
import { SimulatedFleet } from "@meridian/meridian/internal/testdata/simulated-fleet";
import type { TcpConnection } from "@meridian/runtime";
import type { SimNode } from "@meridian/runtime/sim";
import { fleetKeyText } from "../fleet/fleet-keys.ts";
import { zoneName } from "../fleet/fleet-map.ts";

export interface Layout {
  readonly tags: readonly string[];
  readonly hasWitness: boolean;
  /** The clusters that have a second replica. */
  readonly replicated: readonly string[];
  /** The clusters that lack the peer key. */
  readonly keyless: readonly string[];
  /** Additional operator settings, by cluster. */
  readonly settings?: Readonly<Record<string, Readonly<Record<string, string>>>>;
}

export const host: string = `app.${zoneName}`;
export const witness = "witness";
const witnessAddress = "10.9.9.9";
const networks = "198.18.0.0/16";
const annotations = {
  "meridian/health-check": "http",
  "meridian/health-check-from-outside": "true",
  "meridian/health-check-interval": "1s",
  "meridian/health-check-timeout": "500ms",
  "meridian/health-check-fall": "2",
};

/** Clusters that probe each other's two load balancer addresses for one round robin host. Each address is a node. */
export class ObservedFleet extends SimulatedFleet {
  readonly layout: Layout;
  /** The open connections to load balancers, and the most that there have been, by client address. */
  readonly connections: Map<string, { open: number; most: number }> = new Map();
  #witness: SimNode | undefined;

  private constructor(seed: number, layout: Layout) {
    super({ seed, link: { delayMs: { min: 1, max: 12 } } });
    this.layout = layout;
  }

  static async open(seed: number, layout: Layout): Promise<ObservedFleet> {
    const fleet = new ObservedFleet(seed, layout);
    for (const tag of layout.tags) await fleet.#addCluster(tag);
    if (layout.hasWitness) {
      fleet.#witness = fleet.simulation.node({ name: witness, addresses: [witnessAddress] });
      await fleet.startWitness();
    }
    await fleet.pass(20_000);
    return fleet;
  }

  addressesOf(tag: string): readonly string[] {
    return [1, 2].map((last) => `198.18.${this.layout.tags.indexOf(tag)}.${last}`);
  }

  /** The nodes of a cluster's replicas, or of the witness. */
  nodesOf(site: string): readonly string[] {
    return this.layout.replicated.includes(site) ? [site, `${site}2`] : [site];
  }

  /** Cuts two sites from each other, including their load balancers. */
  cut(a: string, b: string): void {
    for (const [from, to] of [
      [a, b],
      [b, a],
    ] as const) {
      for (const node of this.nodesOf(from))
        for (const other of this.nodesOf(to)) this.simulation.partition(node, other);
      if (to !== witness) for (const address of this.addressesOf(to)) this.block(from, address);
    }
  }

  /** Drops the packets between a site and an address. */
  block(site: string, address: string): void {
    for (const node of this.nodesOf(site)) this.simulation.partition(node, address);
  }

  async setReady(tag: string, isReady: boolean): Promise<void> {
    await this.complete(setBackendReady(this.clusters.get(tag)!.client, "app", isReady));
  }

  killWitness(): void {
    this.#witness!.crash("process");
  }

  /** @param serverOf the address that its settings give for a cluster */
  async startWitness(
    serverOf: (tag: string) => string = (tag) => this.#serverOf(tag),
    probes = true,
  ): Promise<void> {
    const node = this.#witness!;
    const config = parseWitnessConfig({
      MERIDIAN_WITNESS_ZONES: zoneName,
      MERIDIAN_PEERS: this.layout.tags.map((tag) => `${tag}=${serverOf(tag)}`).join(),
      ...(probes && { MERIDIAN_HEALTH_CHECK_NETWORKS: networks }),
    }) as WitnessConfig;
    const listen = [{ address: witnessAddress, port: 53 }];
    await this.complete(
      startWitness(node.running ? node.runtime : node.restart(), {
        config,
        listen,
        keys: parseTsigKeyFile(fleetKeyText),
      }),
    );
  }

  /** A replica's A records at a name, sorted. */
  records(replica: string, name: string = host): readonly string[] {
    const sets = this.clusters.get(replica)?.authority.zone(zoneName)?.recordSetsOf(name) ?? [];
    return sets.flatMap(({ type, data }) => (type === "A" ? data : [])).toSorted();
  }

  #serverOf(tag: string): string {
    return `10.${this.layout.tags.indexOf(tag)}.0.1`;
  }

  async #addCluster(tag: string): Promise<void> {
    const { tags, hasWitness, replicated, keyless } = this.layout;
    const settings = {
      EXT_GSLB_CLUSTERS_GEO_TAGS: tags.join(),
      MERIDIAN_PEERS: tags.flatMap((peer) => (peer === tag ? [] : `${peer}=${this.#serverOf(peer)}`)).join(),
      MERIDIAN_HEALTH_CHECK_NETWORKS: networks,
      MERIDIAN_WITNESSES: hasWitness ? witnessAddress : "",
      MERIDIAN_LEADER_ELECTION: String(replicated.includes(tag)),
      ...this.layout.settings?.[tag],
    };
    const network = `10.${tags.indexOf(tag)}.0`;
    this.add(tag, `${network}.1`, { settings, ...(!keyless.includes(tag) && { peerKey: fleetKeyText }) });
    const { client } = await this.start(tag);
    if (replicated.includes(tag)) {
      this.addReplica(`${tag}2`, `${network}.2`, tag);
      this.balance(`${tag}2`);
      await this.start(`${tag}2`);
    }
    for (const address of this.addressesOf(tag)) {
      const { runtime } = this.simulation.node({ name: address, addresses: [address] });
      void runtime.network.listenTcp({
        address,
        port: 80,
        onConnection: (connection) => void this.#respond(connection).catch(() => {}),
      });
    }
    await this.complete(createBackend(client, "app"));
    await this.complete(createIngress(client, "app", { targets: this.addressesOf(tag) }));
    await this.complete(createGslb(client, "app", { strategy: { type: "roundRobin" }, annotations }));
  }

  async #respond(connection: TcpConnection): Promise<void> {
    const count = this.connections.getOrInsertComputed(connection.remote.address, () => ({
      open: 0,
      most: 0,
    }));
    count.most = Math.max(count.most, ++count.open);
    await connection.received[Symbol.asyncIterator]().next();
    count.open -= 1;
    await connection.write(Buffer.from("HTTP/1.1 200 OK\r\n\r\n"));
    await connection.end();
  }
}
