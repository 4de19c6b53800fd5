import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { composeMessage, parseMessage, type Message, type MessageRecord } from "@meridian/dns";
import type { Endpoint } from "@meridian/runtime";
import { zoneName } from "./loopback-fleet.ts";

/**
 * A fake k8gb cluster, as its peers see it. Like CoreDNS with k8gb's plugin, it answers over UDP without AA, ignores
 * TSIG, has no view zone, and returns NXDOMAIN for a host without targets. Like k8gb's operator, it queries for A only,
 * with RD, without EDNS or TCP and with a 2 s timeout, and accepts the first response.
 */
export class K8gbPeer implements AsyncDisposable {
  /** The targets of each host. */
  readonly targets: Map<string, readonly string[]> = new Map();
  /** The addresses that clients get for each host. */
  readonly answers: Map<string, readonly string[]> = new Map();
  /** The names and types of the queries received. */
  readonly asked: string[] = [];
  readonly #socket: Socket = createSocket("udp4");

  static async open({ address, port }: Endpoint): Promise<K8gbPeer> {
    const peer = new K8gbPeer();
    peer.#socket.on("message", (octets, from) => {
      const reply = peer.#answer(octets);
      if (reply !== undefined) peer.#socket.send(reply, from.port, from.address);
    });
    peer.#socket.bind(port, address);
    await once(peer.#socket, "listening");
    return peer;
  }

  #answer(octets: Uint8Array): Uint8Array | undefined {
    let question: Message;
    try {
      question = parseMessage(octets);
    } catch {
      return undefined;
    }
    const [asked] = question.questions;
    if (question.response || question.opcode !== 0 || asked === undefined) return undefined;
    this.asked.push(`${asked.name} ${asked.type}`);
    const name = asked.name.toLowerCase().replace(/\.$/, "");
    const isLocal = name.startsWith("localtargets-");
    const targets =
      (isLocal ? this.targets.get(name.slice("localtargets-".length)) : this.answers.get(name)) ?? [];
    const answers: MessageRecord[] =
      asked.type === "A" ? targets.map((data) => ({ name, type: "A", class: 1, ttl: 30, data })) : [];
    if (name === zoneName && asked.type === "NS")
      answers.push({ name, type: "NS", class: 1, ttl: 30, data: `ns1.dns.${zoneName}.` });
    const soa = `ns1.dns.${zoneName}. hostmaster.dns.${zoneName}. 1000 7200 1800 86400 30`;
    const isApexSoa = name === zoneName && asked.type === "SOA";
    const authority =
      answers.length > 0 ? [] : [{ name: zoneName, type: "SOA", class: 1, ttl: 30, data: soa }];
    const plainOpt =
      question.edns === undefined ? {} : { edns: { ...question.edns, payloadSize: 512, options: [] } };
    return composeMessage({
      id: question.id,
      response: true,
      recursionDesired: question.recursionDesired ?? false,
      questions: question.questions,
      rcode: targets.length > 0 || name === zoneName ? 0 : 3,
      answers: isApexSoa ? authority : answers,
      authority: isApexSoa ? [] : authority,
      ...plainOpt,
    });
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
    await new Promise<void>((resolve) => this.#socket.close(() => resolve()));
  }
}
