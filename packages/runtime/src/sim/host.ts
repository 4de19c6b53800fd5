import { formatEndpoint, type Endpoint } from "../endpoint.ts";
import { NetworkError } from "../network.ts";
import type { Boot } from "./boot.ts";
import type { Prng } from "./prng.ts";
import type { Keepalive, WireMessage, WireReader } from "./wire-message.ts";

/** One end of a simulated connection. Messages arrive once and in order, or the connection breaks. */
export interface ConnectionEnd {
  readonly host: Host;
  readonly boot: Boot;
  readonly local: Endpoint;
  readonly remote: Endpoint;
  readonly open: boolean;
  reader: WireReader | undefined;
  keepalive: Keepalive;
  send(message: WireMessage): void;
  /** Releases this end once everything has been sent. Notifying the peer is up to the protocol above. */
  close(): void;
  /** Aborts the connection. The peer receives a reset unless the link is cut. */
  reset(reason: string): void;
  /** Called when this end's node crashes. Sends a reset, unless `reason` is undefined because the power is off. */
  die(reason: string | undefined): void;
  /** Schedules a keepalive check, after a link to the peer was cut or the peer crashed. */
  suspectPeer(): void;
  peerIs(host: Host): boolean;
}

export interface DatagramSink {
  readonly local: Endpoint;
  receive(datagram: Uint8Array, from: Endpoint): void;
}

export interface ConnectionSink {
  readonly local: Endpoint;
  accept(end: ConnectionEnd): void;
}

/** A node's machine, with its addresses and bound ports. It persists across restarts. */
export class Host {
  readonly name: string;
  readonly addresses: readonly string[];
  /** The addresses of the load balancers that this host is a backend of. */
  readonly balancedAddresses: Set<string> = new Set();
  readonly datagramPorts: PortTable<DatagramSink>;
  readonly connectionPorts: PortTable<ConnectionSink>;
  /** This host's ends of all open connections. */
  readonly wireEnds: Set<ConnectionEnd> = new Set();
  /** The running process, or `undefined` after a crash. */
  boot: Boot | undefined;
  /** False while the machine is powered off. It then sends nothing, not even a reset for a closed port. */
  powered: boolean = true;

  constructor(name: string, addresses: readonly string[], random: Prng) {
    this.name = name;
    this.addresses = addresses;
    this.datagramPorts = new PortTable(this, random);
    this.connectionPorts = new PortTable(this, random);
  }

  /** Whether a socket may be bound to this address. */
  owns(address: string): boolean {
    const isAssigned = this.addresses.includes(address) || this.balancedAddresses.has(address);
    return isAssigned || isWildcard(address) || isLoopback(address);
  }

  /** The source address of packets to `destination`. */
  sourceFor(destination: string): string {
    if (this.addresses.includes(destination) || isLoopback(destination)) return destination;
    const family = isV6(destination);
    return this.addresses.find((address) => isV6(address) === family) ?? (family ? "::1" : "127.0.0.1");
  }
}

/** A host's bound ports for one protocol. */
class PortTable<T extends { readonly local: Endpoint }> {
  readonly #host: Host;
  readonly #random: Prng;
  readonly #byPort = new Map<number, T[]>();

  constructor(host: Host, random: Prng) {
    this.#host = host;
    this.#random = random;
  }

  /** Binds the sink that `create` returns. Port 0 picks a free ephemeral port. */
  bind(requested: Endpoint, create: (local: Endpoint) => T): T {
    const { address } = requested;
    if (!this.#host.owns(address)) {
      throw new NetworkError(
        "AddressNotAvailable",
        `cannot bind ${formatEndpoint(requested)}: node ${this.#host.name} has only ${this.#host.addresses.join(", ")}; ` +
          "bind one of these or give the address to the node",
      );
    }
    const port = requested.port === 0 ? this.ephemeralPort(address) : requested.port;
    if (this.#taken(address, port)) {
      throw new NetworkError(
        "AddressInUse",
        `cannot bind ${formatEndpoint(requested)}: address already in use; stop the other listener or choose another port`,
      );
    }
    const bound = create({ address, port });
    this.#byPort.set(port, [...(this.#byPort.get(port) ?? []), bound]);
    return bound;
  }

  release(bound: T): void {
    const { port } = bound.local;
    const others = (this.#byPort.get(port) ?? []).filter((other) => other !== bound);
    if (others.length === 0) this.#byPort.delete(port);
    else this.#byPort.set(port, others);
  }

  releaseAll(): void {
    this.#byPort.clear();
  }

  /** Finds the sink for `to`. An exact address takes precedence over a wildcard. */
  lookup(to: Endpoint): T | undefined {
    const bound = this.#byPort.get(to.port);
    return (
      bound?.find((one) => one.local.address === to.address) ??
      bound?.find((one) => one.local.address === (isV6(to.address) ? "::" : "0.0.0.0"))
    );
  }

  /** Picks a free source port for an outgoing connection, without binding it. */
  ephemeralPort(address: string): number {
    for (;;) {
      const port = 32_768 + this.#random.below(28_232);
      if (!this.#taken(address, port)) return port;
    }
  }

  #taken(address: string, port: number): boolean {
    const bound = this.#byPort.get(port) ?? [];
    return bound.some(({ local }) => {
      if (isV6(local.address) !== isV6(address)) return false;
      return local.address === address || isWildcard(local.address) || isWildcard(address);
    });
  }
}

function isV6(address: string): boolean {
  return address.includes(":");
}

export function isLoopback(address: string): boolean {
  return address.startsWith("127.") || address === "::1";
}

export function isWildcard(address: string): boolean {
  return address === "0.0.0.0" || address === "::";
}
