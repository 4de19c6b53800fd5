import {
  ipv4FromText,
  ipv6FromText,
  NetworkError,
  type Endpoint,
  type Runtime,
  type UdpSocket,
} from "@meridian/runtime";
import { headerOctets } from "../message/header.ts";
import type { CheckedReply, RequestSigner } from "./request-signer.ts";

interface Exchange {
  readonly server: string;
  readonly question: Uint8Array;
  readonly exactCase: boolean;
  readonly opcode: number;
  readonly accept: (reply: Uint8Array) => CheckedReply;
  readonly onReply: (reply: CheckedReply) => void;
}

interface PooledSocket {
  readonly socket: UdpSocket;
  readonly exchanges: Map<number, Exchange>;
  /** Monotonic milliseconds. */
  readonly openedAtMs: number;
  sent: number;
  /** A retired socket has left the pool. It sends nothing more and closes when its last exchange ends. */
  isRetired: boolean;
}

/** Limits how long a load balancer or NAT can pin this client to one backend by its source port. */
const socketAgeMsMax = 5_000;
/** A socket is replaced after this many messages, so that an attacker cannot learn its port. */
const messagesPerSocketMax = 1_000;
/** Keeps most of the 16-bit ID space free, so that IDs stay hard to guess and quick to allocate. */
const exchangesPerSocketMax = 8_192;
const exchangesMax = 32_768;

/**
 * Sends requests over a small pool of sockets. Matches responses by source address, ID, opcode and question, and
 * ignores all other datagrams, including late responses to finished requests (RFC 5452 §9.1).
 */
export class UdpExchanges implements AsyncDisposable {
  readonly #runtime: Runtime;
  readonly #from: string | undefined;
  readonly #socketsMax: number;
  readonly #pools: ReadonlyMap<"4" | "6", Promise<PooledSocket>[]> = new Map([
    ["4", []],
    ["6", []],
  ]);
  #nextSlot = 0;
  #inFlight = 0;
  #closed = false;
  /** When the latest message that timed out was sent. Sockets that were already open then are not reused. */
  #timedOutSentAtMs = Number.NEGATIVE_INFINITY;

  constructor(runtime: Runtime, options: { readonly from: string | undefined; readonly socketsMax: number }) {
    this.#runtime = runtime;
    this.#from = options.from;
    this.#socketsMax = options.socketsMax;
  }

  /**
   * Assigns a message ID and sends the request. Calls `onReply` for each matching response until the returned function
   * is called.
   *
   * @throws NetworkError if no socket can be bound or too many requests are in flight
   */
  async send(
    message: Uint8Array,
    server: Endpoint,
    options: {
      readonly questionLength: number;
      readonly exactCase?: boolean;
      readonly seal: RequestSigner;
      readonly onReply: (reply: CheckedReply) => void;
    },
  ): Promise<() => void> {
    if (this.#inFlight >= exchangesMax) {
      throw new NetworkError(
        "Closed",
        `too many DNS queries in flight (limit ${exchangesMax}); reduce concurrency`,
      );
    }
    let pooled: PooledSocket;
    // A concurrent send can retire the socket before this one resumes.
    do pooled = await this.#acquire(server.address.includes(":") ? "6" : "4");
    while (pooled.isRetired);
    let id: number;
    do id = this.#runtime.random.uint32() & 0xffff;
    while (pooled.exchanges.has(id));
    message[0] = id >>> 8;
    message[1] = id;
    const request = options.seal(message);
    pooled.exchanges.set(id, {
      server: endpointKey(server),
      question: message.slice(headerOctets, headerOctets + options.questionLength),
      exactCase: options.exactCase ?? false,
      opcode: message[2]! & 0x78,
      accept: request.accept,
      onReply: options.onReply,
    });
    pooled.sent++;
    this.#inFlight++;
    pooled.socket.send(request.octets, server);
    return () => {
      if (!pooled.exchanges.delete(id)) return;
      this.#inFlight--;
      if (pooled.isRetired && pooled.exchanges.size === 0) this.#close(pooled);
    };
  }

  /**
   * Reports that a message sent at this monotonic time got no reply, so that the retry uses a new source port. A load
   * balancer may have pinned the old ports to a dead backend, and every datagram from them keeps that flow alive.
   */
  reportTimeout(sentAtMs: number): void {
    // With no time left to wait, nothing timed out, and even a socket opened now would count as old.
    if (sentAtMs >= this.#runtime.clock.monotonicMs()) return;
    this.#timedOutSentAtMs = Math.max(this.#timedOutSentAtMs, sentAtMs);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed = true;
    const sockets = [...this.#pools.values()].flat();
    for (const pool of this.#pools.values()) pool.length = 0;
    await Promise.all(
      sockets.map(async (socket) => {
        const pooled = await socket.catch(() => undefined);
        await pooled?.socket[Symbol.asyncDispose]();
      }),
    );
  }

  async #acquire(family: "4" | "6"): Promise<PooledSocket> {
    const pool = this.#pools.get(family)!;
    const slot = this.#nextSlot++ % this.#socketsMax;
    const existing = pool[slot];
    if (existing !== undefined) {
      const pooled = await existing.catch(() => undefined);
      if (pooled !== undefined && this.#isReusable(pooled)) return pooled;
      if (pool[slot] !== existing) return this.#acquire(family);
      if (pooled !== undefined) this.#retire(pooled);
    }
    const opened = this.#open(family);
    pool[slot] = opened;
    return opened;
  }

  #isReusable({ openedAtMs, sent, exchanges }: PooledSocket): boolean {
    return (
      openedAtMs > this.#timedOutSentAtMs &&
      this.#runtime.clock.monotonicMs() - openedAtMs < socketAgeMsMax &&
      sent < messagesPerSocketMax &&
      exchanges.size < exchangesPerSocketMax
    );
  }

  #retire(pooled: PooledSocket): void {
    pooled.isRetired = true;
    if (pooled.exchanges.size === 0) this.#close(pooled);
  }

  async #open(family: "4" | "6"): Promise<PooledSocket> {
    const any = family === "4" ? "0.0.0.0" : "::";
    const from = this.#from !== undefined && this.#from.includes(":") === (family === "6") ? this.#from : any;
    const exchanges = new Map<number, Exchange>();
    const socket = await this.#runtime.network.bindUdp({
      address: from,
      port: 0,
      onDatagram: (datagram, sender) => deliver(exchanges, datagram, sender),
    });
    const openedAtMs = this.#runtime.clock.monotonicMs();
    const pooled = { socket, exchanges, openedAtMs, sent: 0, isRetired: false };
    if (this.#closed) this.#close(pooled);
    return pooled;
  }

  #close(pooled: PooledSocket): void {
    void (async () => {
      try {
        await pooled.socket[Symbol.asyncDispose]();
      } catch (error) {
        this.#runtime.log.debug("failed to close a DNS client socket", { error });
      }
    })();
  }
}

function deliver(exchanges: ReadonlyMap<number, Exchange>, datagram: Uint8Array, sender: Endpoint): void {
  if (datagram.length < headerOctets || (datagram[2]! & 0x80) === 0) return;
  const exchange = exchanges.get((datagram[0]! << 8) | datagram[1]!);
  if (exchange === undefined || exchange.opcode !== (datagram[2]! & 0x78)) return;
  if (
    exchange.server !== endpointKey(sender) ||
    !echoesQuestion(datagram, exchange.question, exchange.exactCase)
  )
    return;
  // Copy the datagram, because its buffer is only valid during this call.
  exchange.onReply(exchange.accept(datagram.slice()));
}

/**
 * Whether a response echoes the request's question. Some servers omit the question from error responses (QDCOUNT 0);
 * those are matched by source address and ID alone.
 */
export function echoesQuestion(reply: Uint8Array, question: Uint8Array, exactCase = false): boolean {
  const count = (reply[4]! << 8) | reply[5]!;
  if (count === 0) return (reply[3]! & 15) !== 0;
  if (count !== 1 || reply.length < headerOctets + question.length) return false;
  return question.every((octet, index) => {
    const repeated = reply[headerOctets + index]!;
    return octet === repeated || (!exactCase && isLetter(octet) && (octet ^ repeated) === 0x20);
  });
}

function isLetter(octet: number): boolean {
  const folded = octet | 0x20;
  return folded >= 0x61 && folded <= 0x7a;
}

/** Returns a map key for an endpoint that does not depend on the notation of its address. */
export function endpointKey({ address, port }: Endpoint): string {
  const octets = ipv4FromText(address) ?? ipv6FromText(address.split("%")[0]!);
  return `${octets?.join(".") ?? address} ${port}`;
}
