import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { createServer, type Server, type Socket as Connection } from "node:net";
import { composeMessage, parseMessage, type Message, type MessageRecord } from "@meridian/dns";
import { canonicalName, isInZone } from "@meridian/gslb/decide";
import type { Endpoint } from "@meridian/runtime";
import { zoneName } from "./loopback-fleet.ts";

const [nxdomain, refused] = [3, 5];

export interface K8gbPeerOptions {
  readonly zone?: string;
  /** Whether it also listens on TCP. Many k8gb clusters are exposed by a UDP-only load balancer. */
  readonly tcp?: boolean;
  /** Sets the AA flag, as CoreDNS's `cache` plugin does in front of k8gb's. */
  readonly authoritative?: boolean;
}

/**
 * A fake k8gb cluster. Like CoreDNS with k8gb's plugin, it sets no AA flag, makes up its SOA and NS records, ignores TSIG
 * and EDNS options, has no AAAA records or view zone, returns NXDOMAIN for a host without targets, and refuses other
 * zones. Like k8gb's operator, it queries for A only, with RD, without EDNS or TCP and with a 2 s timeout, and accepts the
 * first response.
 */
export class K8gbPeer implements AsyncDisposable {
  /** The targets of each host. */
  readonly targets: Map<string, readonly string[]> = new Map();
  /** The addresses that clients get for each host. */
  readonly answers: Map<string, readonly string[]> = new Map();
  /** The names and types of the queries received. */
  readonly asked: string[] = [];
  readonly #options: K8gbPeerOptions;
  readonly #socket: Socket = createSocket("udp4");
  readonly #listener: Server = createServer((connection) => this.#serve(connection));
  readonly #connections = new Set<Connection>();

  private constructor(options: K8gbPeerOptions) {
    this.#options = options;
  }

  static async open({ address, port }: Endpoint, options: K8gbPeerOptions = {}): Promise<K8gbPeer> {
    const peer = new K8gbPeer(options);
    peer.#socket.on("message", (octets, from) => {
      const reply = peer.#answer(octets);
      if (reply !== undefined) peer.#socket.send(reply, from.port, from.address);
    });
    await once(peer.#socket.bind(port, address), "listening");
    if (options.tcp) await once(peer.#listener.listen(port, address), "listening");
    return peer;
  }

  #serve(connection: Connection): void {
    this.#connections.add(connection.on("error", () => {}));
    let pending = Buffer.alloc(0);
    connection.on("data", (chunk: Buffer) => {
      pending = Buffer.concat([pending, chunk]);
      while (pending.length >= 2 && pending.length >= 2 + pending.readUInt16BE()) {
        const end = 2 + pending.readUInt16BE();
        const reply = this.#answer(pending.subarray(2, end));
        pending = pending.subarray(end);
        if (reply !== undefined)
          connection.write(Buffer.concat([Uint8Array.of(reply.length >> 8, reply.length), reply]));
      }
    });
  }

  #answer(octets: Uint8Array): Uint8Array | undefined {
    let query: Message;
    try {
      query = parseMessage(octets);
    } catch {
      return undefined;
    }
    const [asked] = query.questions;
    if (query.response || query.opcode !== 0 || asked === undefined) return undefined;
    this.asked.push(`${asked.name} ${asked.type}`);
    return composeMessage({
      id: query.id,
      response: true,
      authoritative: this.#options.authoritative ?? false,
      recursionDesired: query.recursionDesired ?? false,
      questions: query.questions,
      ...this.#lookUp(canonicalName(asked.name), asked.type),
      ...(query.edns && { edns: { ...query.edns, options: [] } }),
    });
  }

  #lookUp(name: string, type: string): Partial<Pick<Message, "rcode" | "answers" | "authority">> {
    const { zone = zoneName } = this.#options;
    if (!isInZone(name, zone)) return { rcode: refused };
    const record = (name: string, type: string, data: string): MessageRecord => ({
      name,
      type,
      class: 1,
      ttl: 30,
      data,
    });
    const primary = `ns1.dns.${zone}`;
    const soa = [record(zone, "SOA", `${primary}. hostmaster.dns.${zone}. 1000 7200 1800 86400 30`)];
    const ns = [record(zone, "NS", `${primary}.`)];
    if (name === zone && type === "SOA") return { answers: soa, authority: ns };
    if (name === zone && type === "NS") return { answers: ns };
    if ([zone, `dns.${zone}`, primary].includes(name)) return { authority: soa };
    const isLocal = name.startsWith("localtargets-");
    const targets =
      (isLocal ? this.targets.get(name.slice("localtargets-".length)) : this.answers.get(name)) ?? [];
    if (targets.length === 0) return { rcode: nxdomain, authority: soa };
    if (type === "TXT")
      return { answers: [record(name, type, targets.map((each) => `"${each}"`).join(" "))] };
    return type === "A" ? { answers: targets.map((data) => record(name, type, data)) } : { authority: soa };
  }

  /** Reads a host's targets from a peer as k8gb's operator does. Any other response, or a timeout, means no targets. */
  async read(
    peer: Endpoint,
    host: string,
  ): Promise<
    { readonly rcode: number; readonly targets: readonly string[]; readonly octets: number } | "silence"
  > {
    const socket = createSocket("udp4");
    const question = composeMessage({
      id: 4711,
      recursionDesired: true,
      questions: [{ name: `localtargets-${host}`, type: "A", class: 1 }],
    });
    const reply = await new Promise<Uint8Array | undefined>((resolve) => {
      const timer = setTimeout(() => resolve(undefined), 2_000);
      socket.once("message", (octets) => {
        clearTimeout(timer);
        resolve(octets);
      });
      socket.send(question, peer.port, peer.address);
    });
    socket.close();
    if (reply === undefined) return "silence";
    const message = parseMessage(reply);
    const targets = message.answers.filter(({ type }) => type === "A").map(({ data }) => data);
    return { rcode: message.rcode, targets: targets.sort(), octets: reply.length };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const connection of this.#connections) connection.destroy();
    if (this.#listener.listening) await once(this.#listener.close(), "close");
    await new Promise<void>((resolve) => this.#socket.close(() => resolve()));
  }
}
