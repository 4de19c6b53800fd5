import { formatEndpoint, type Endpoint } from "../endpoint.ts";
import type { Boot } from "./boot.ts";
import { isLoopback, type Host } from "./host.ts";
import { drawDelayMs, type Links } from "./links.ts";
import type { World } from "./world.ts";

/** Timing of simulated TCP connections. The defaults match Linux. */
export interface TcpConditions {
  /** The initial retransmission timeout. It doubles up to `retransmitMaxMs`. */
  readonly retransmitMinMs: number;
  readonly retransmitMaxMs: number;
  /** How long unacknowledged data is retransmitted before the connection fails. */
  readonly giveUpMs: number;
  /** Timeout of a connection attempt. With `Infinity`, only the caller's signal ends it. */
  readonly connectTimeoutMs: number;
}

/** Linux's default settings. */
export const defaultTcpConditions: TcpConditions = {
  retransmitMinMs: 200,
  retransmitMaxMs: 120_000,
  giveUpMs: 924_000,
  connectTimeoutMs: 127_000,
};

/** 65,535 bytes minus the IPv4 and UDP headers. */
const datagramBytesMax = 65_507;

/** The simulated network: maps addresses to hosts and delivers packets. */
export class Fabric {
  readonly world: World;
  readonly links: Links;
  readonly tcp: TcpConditions;
  readonly #hosts: Host[] = [];
  readonly #byAddress = new Map<string, Host>();
  /** The backends of each load-balanced endpoint. */
  readonly #backends = new Map<string, readonly Host[]>();

  constructor(world: World, links: Links, tcp: TcpConditions) {
    this.world = world;
    this.links = links;
    this.tcp = tcp;
  }

  add(host: Host): void {
    for (const address of host.addresses) {
      const owner = this.#byAddress.get(address);
      if (owner !== undefined)
        throw new Error(`cannot assign ${address} to ${host.name}: it belongs to ${owner.name}`);
      this.#byAddress.set(address, host);
    }
    this.#hosts.push(host);
  }

  get hosts(): readonly Host[] {
    return this.#hosts;
  }

  host(name: string): Host {
    const host = this.#hosts.find((candidate) => candidate.name === name);
    if (host === undefined) {
      throw new Error(
        `node ${name} not found; the nodes are ${this.#hosts.map((other) => other.name).join(", ")}`,
      );
    }
    return host;
  }

  balance(endpoint: Endpoint, backends: readonly Host[]): void {
    this.#backends.set(formatEndpoint(endpoint), backends);
    for (const host of backends) host.balancedAddresses.add(endpoint.address);
  }

  /** Returns the host that a flow routes to. A loopback address routes to `sender`, unless it is assigned to a host. */
  route(sender: Host, { from, to }: { from: Endpoint; to: Endpoint }): Host | undefined {
    const backends = this.#backends.size === 0 ? undefined : this.#backends.get(formatEndpoint(to));
    if (backends !== undefined) return backends[from.port % backends.length];
    return this.#byAddress.get(to.address) ?? (isLoopback(to.address) ? sender : undefined);
  }

  /** Whether packets can currently travel in both directions. */
  reachable(a: Host, b: Host): boolean {
    return a.powered && b.powered && !this.links.isCut(a.name, b.name) && !this.links.isCut(b.name, a.name);
  }

  /** Sends one datagram: it is lost, or arrives once or twice after its delay. */
  sendDatagram(sender: Host, datagram: Uint8Array, route: { from: Endpoint; to: Endpoint }): void {
    const { world, links } = this;
    const { from, to } = route;
    const receiver = this.route(sender, route);
    if (datagram.length > datagramBytesMax) return;
    if (receiver === undefined || links.isCut(sender.name, receiver.name)) return;
    const conditions = links.conditions(sender.name, receiver.name);
    const random = world.random(`datagram/${sender.name}>${receiver.name}`);
    if (random.chance(conditions.loss)) return;
    const copies = random.chance(conditions.duplication) ? 2 : 1;
    for (let copy = 0; copy < copies; copy++) {
      const bytes = new Uint8Array(datagram);
      world.timers.schedule(world.nowMs + drawDelayMs(random, conditions), () => {
        if (receiver.boot === undefined) return;
        world.trace.add(world.nowMs, `datagram ${formatEndpoint(from)}>${formatEndpoint(to)}`, bytes);
        receiver.boot.enter(() => receiver.datagramPorts.lookup(to)?.receive(bytes, from));
      });
    }
  }

  /** Schedules keepalive checks on both ends of every connection between the two hosts. */
  suspectBetween(a: Host, b: Host): void {
    for (const end of a.wireEnds) if (end.peerIs(b)) end.suspectPeer();
    for (const end of b.wireEnds) if (end.peerIs(a)) end.suspectPeer();
  }
}

/** A running node's place in the network. */
export interface NodeContext {
  readonly fabric: Fabric;
  readonly host: Host;
  readonly boot: Boot;
}
