import { DnsClient, ZoneTransferClient, type RecordSet } from "@meridian/dns";
import { Simulation, type SimulationOptions } from "@meridian/runtime/sim";
import { localTargetsZone } from "../names/zone-names.ts";
import type { PeerMemory } from "../peers/peer-memory.ts";
import type { PeerSession } from "../peers/peer-session.ts";
import { PeerViews } from "../peers/peer-views.ts";
import { Peers } from "../peers/peers.ts";
import { RelayServer } from "../peers/relay/relay-server.ts";
import { TaskScope } from "../tasks/task-scope.ts";
import { deadlineMs, fleetKey, PeerReplica, periodMs, zoneName } from "./peer-harness.ts";

export const appHost: string = `app.${zoneName}`;

export interface MemberOptions {
  /** `released` shares the key but does not relay. `0.2.0` relays zones, but does not offer to forward queries. */
  readonly kind?: "current" | "0.2.0" | "released" | "keyless" | "k8gb";
  readonly heartbeatMs?: number;
  readonly memory?: PeerMemory;
}

/** One cluster: a DNS server with its own view, and sessions with all the others. */
export interface Member {
  readonly address: string;
  readonly replica: PeerReplica;
  readonly peers: Peers;
  readonly views: PeerViews;
  readonly relay: RelayServer;
  readonly dnsClient: DnsClient;
  readonly transfers: ZoneTransferClient;
  /** How many signed requests for relayed zones it has received. */
  readonly relayQueries: { count: number };
}

/** Clusters that all publish one target for `appHost`: 192.0.2.1 for the first, and so on. */
export class RelayFleet {
  readonly simulation: Simulation;
  readonly logs: string[] = [];
  readonly #tags: readonly string[];
  readonly #members = new Map<string, Member>();

  constructor(tags: readonly string[], options: Partial<SimulationOptions> = {}) {
    this.#tags = tags;
    this.simulation = new Simulation({
      seed: 1,
      onLog: (line) => this.logs.push(JSON.stringify(line)),
      ...options,
    });
  }

  /** Starts all clusters and lets them settle. */
  static async open(
    tags: readonly string[],
    options: Partial<SimulationOptions> & { readonly members?: Readonly<Record<string, MemberOptions>> } = {},
  ): Promise<RelayFleet> {
    const fleet = new RelayFleet(tags, options);
    for (const tag of tags) await fleet.start(tag, options.members?.[tag]);
    await fleet.advance(4_000);
    return fleet;
  }

  /** @param beforeStart runs when the node exists, but has sent nothing yet */
  async start(tag: string, options: MemberOptions = {}, beforeStart?: () => void): Promise<void> {
    const { kind = "current" } = options;
    const isRelay = kind === "current" || kind === "0.2.0";
    const { heartbeatMs = isRelay ? 500 : 0 } = options;
    const address = this.#addressOf(tag);
    const node = this.simulation.node({ name: tag, addresses: [address] });
    beforeStart?.();
    const { runtime } = node;
    const key = isRelay || kind === "released" ? fleetKey() : undefined;
    const replica = new PeerReplica(node, { key, hasView: kind !== "k8gb" });
    replica.publish(new Map([[appHost, [`192.0.2.${this.#tags.indexOf(tag) + 1}`]]]));
    await this.simulation.complete(replica.serve(address));
    const views = new PeerViews(runtime.clock, { get: () => undefined, set() {} });
    const dnsClient = new DnsClient(runtime, { from: address });
    const transfers = new ZoneTransferClient(runtime, { from: address, idleMs: deadlineMs });
    const peerGeoTags = this.#tags.filter((other) => other !== tag);
    const peers = new Peers(runtime, {
      geoTag: tag,
      peerGeoTags,
      nameServerPrefix: "gslb-ns-",
      deadlineMs,
      periodMs,
      heartbeatMs,
      memory: options.memory,
      restartWindowSeconds: 30,
      views,
      dnsClient,
      transfers,
      tasks: new TaskScope(runtime.log),
    });
    const relay = new RelayServer({
      clock: runtime.clock,
      sessions: (zone) => peers.sessions(zone),
      isWithheld: () => replica.authority.lease?.isOver === true,
    });
    const relayQueries = { count: 0 };
    replica.authority.onSignedQuery = (request) => {
      const answer = relay.intercept(request);
      if (answer !== undefined) relayQueries.count += 1;
      if (answer === undefined || !isRelay) return undefined;
      return kind === "0.2.0" ? withoutForwarding(answer) : answer;
    };
    peers.setKeys(key === undefined ? [] : [key]);
    peers.addZone({ loadBalancedZone: zoneName, parentZone: "example.com" });
    peers.addHost(appHost, 0);
    for (const other of peerGeoTags)
      peers.setServers(zoneName, other, [{ address: this.#addressOf(other), port: 53 }]);
    this.#members.set(tag, { address, replica, peers, views, relay, dnsClient, transfers, relayQueries });
  }

  at(tag: string): Member {
    return this.#members.get(tag)!;
  }

  session(tag: string, peer: string): PeerSession {
    return this.at(tag)
      .peers.sessions(zoneName)
      .find(({ geoTag }) => geoTag === peer)!;
  }

  /** `state targets` of one cluster's A view of a peer. */
  seen(tag: string, peer: string, host: string = appHost): string {
    const view = this.at(tag)
      .views.of(host)
      .find(({ geoTag, family }) => geoTag === peer && family === "A");
    return `${view?.state} ${view?.targets.join(" ")}`.trim();
  }

  /** Collects every later change of `seen`. */
  watch(tag: string, peer: string): readonly string[] {
    const changes: string[] = [];
    let last = this.seen(tag, peer);
    this.at(tag).views.on("change", () => {
      if (this.seen(tag, peer) !== last) changes.push((last = this.seen(tag, peer)));
    });
    return changes;
  }

  /** Sets a cluster's targets for a host. Its peers learn of them by heartbeat. */
  publish(tag: string, targets: readonly string[] | undefined, host: string = appHost): void {
    this.at(tag).replica.publish(new Map([[host, targets]]));
  }

  /** Replaces the records at a name in a cluster's view. */
  setInView(tag: string, name: string, sets: readonly RecordSet[]): void {
    this.at(tag)
      .replica.authority.zone(localTargetsZone(zoneName))!
      .replace(new Map([[name, sets]]));
  }

  /** The total number of requests for relayed zones that the clusters have received. */
  get relayQueries(): number {
    return [...this.#members.values()].reduce((sum, { relayQueries }) => sum + relayQueries.count, 0);
  }

  advance(ms: number): Promise<void> {
    return this.simulation.run({ untilMs: this.simulation.nowMs + ms });
  }

  #addressOf(tag: string): string {
    return `10.0.0.${this.#tags.indexOf(tag) + 1}`;
  }
}

async function* withoutForwarding(responses: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  for await (const response of responses)
    yield Buffer.from(Buffer.from(response).toString("latin1").replace("forwards=1", "forwards=0"), "latin1");
}
