import {
  NetworkError,
  type AnswerDatagram,
  type Endpoint,
  type HttpServer,
  type Network,
  type Runtime,
  type StreamServer,
  type TlsServerIdentity,
  type UdpServer,
} from "@meridian/runtime";
import type { Authority } from "./authority.ts";
import { dohHandler, dohQuestionOctetsMax } from "./doh-handler.ts";
import { answerProxied } from "./proxy-datagrams.ts";
import { ProxySources } from "./proxy-sources.ts";
import { TcpSessions, type TcpCounters, type TcpLimits } from "./tcp-sessions.ts";
import { tlsConnectionsMax, type TlsMemory } from "./tls-memory.ts";
import { UdpRequests } from "./udp-requests.ts";

/** The authority, listeners and limits of a DNS server. */
export interface ServeDnsOptions {
  readonly authority: Authority;
  /** The endpoints to serve over both UDP and TCP. With port 0, both get the same free port. */
  readonly listen: readonly Endpoint[];
  readonly tcp?: TcpLimits;
  /** DNS over TLS (RFC 7858), usually on port 853. The `tcp` limits apply. Off by default. */
  readonly tls?:
    ({ readonly listen: readonly Endpoint[]; readonly identity: TlsServerIdentity } & TlsMemory) | undefined;
  /** DNS over HTTPS (RFC 8484), HTTP/2 and HTTP/1.1. Off by default. */
  readonly https?:
    | ({
        readonly listen: readonly Endpoint[];
        readonly identity: TlsServerIdentity;
        /** Default `/dns-query`. */
        readonly path?: string | undefined;
      } & TlsMemory)
    | undefined;
  /**
   * The networks of trusted proxies, such as `10.0.0.0/8`. Their traffic must start with a PROXY protocol v2 header,
   * and is attributed to the client in that header. Applies to all listeners except HTTPS. Default: none.
   */
  readonly proxies?: readonly string[];
  /** The grace period for open connections at shutdown. Default 1,000. */
  readonly closeGraceMs?: number;
  /** Replaces `authority.answer`, for example with a wrapper that logs queries. */
  readonly answer?: AnswerDatagram | undefined;
  /** Replaces the runtime's `network.serveUdp`, for example with `UdpWorkers.serveUdp`. */
  readonly serveUdp?: Network["serveUdp"] | undefined;
}

/** The counters of the listeners. For response counters, see `Authority.counters`. */
export interface DnsServerCounters extends TcpCounters {
  httpsQuestions: number;
  /** Deferred UDP requests dropped because too many were in progress. */
  udpRequestsLost: number;
  /** UDP responses dropped because the send queue was full. Worker threads count theirs separately. */
  udpAnswersLost: number;
}

/**
 * A running DNS server. Disposing it stops accepting, sends pending responses, and closes the listeners. Meanwhile, the
 * TCP keepalive option advertises a timeout of 0, which asks clients to close (RFC 7828).
 */
export interface DnsServer extends AsyncDisposable {
  /** The bound endpoints, in the order of `listen`. */
  readonly local: readonly Endpoint[];
  readonly localTls: readonly Endpoint[];
  readonly localHttps: readonly Endpoint[];
  readonly counters: Readonly<DnsServerCounters>;
  /**
   * Replaces the TLS and HTTPS certificate for new handshakes. Open connections are unaffected.
   *
   * @throws NetworkError `Broken` if the certificate and key do not match, in which case the old ones stay in use
   */
  setIdentity(identity: TlsServerIdentity): void;
}

/** A free UDP port may be in use for TCP, in which case another one is tried. */
const freePortTriesMax = 20;
const dotProtocols = ["dot"] as const;
const httpConnectionsMax = 1_000;
const httpStreamsMax = 100;
const httpBufferedBytesMax = 64 * 2 ** 20;
/** Clients that do not read their responses must leave connections for others. */
const httpBusyShare = 7 / 8;
const httpBufferShare = 1 / 4;
const httpRequestMs = 8_000;
const httpIdleMs = 20_000;

/**
 * Serves an authority over UDP and TCP, and optionally over TLS and HTTPS. All transports use the same answer function.
 *
 * Pipelined TCP queries are answered in order, with one write per read. Responses that need more than a lookup follow
 * when they are ready. A client that does not read its responses is not read from. Idle connections hold no buffers.
 * Responses are padded (RFC 8467) if the query was.
 *
 * Over HTTPS, sizes are checked before decoding, and `max-age` is the lowest TTL. A PROXY header (at most 512 bytes)
 * precedes each datagram and each connection, before the TLS handshake. The client that it names is used for limits,
 * cookies, geo answers and logs.
 *
 * @throws NetworkError when an endpoint cannot be bound; those already bound are closed again
 * @throws DnsError `BadRecord` if an entry of `proxies` is invalid
 */
export async function serveDns(runtime: Runtime, options: ServeDnsOptions): Promise<DnsServer> {
  const listeners = new DnsListeners(runtime, options);
  try {
    await listeners.bind();
  } catch (error) {
    await listeners.close(0);
    throw error;
  }
  let closing: Promise<void> | undefined;
  return {
    local: listeners.udp.map(({ local }) => local),
    localTls: listeners.tls.map(({ local }) => local),
    localHttps: listeners.https.map(({ local }) => local),
    counters: listeners.counters,
    setIdentity: (identity) => listeners.setIdentity(identity),
    [Symbol.asyncDispose]: () => (closing ??= listeners.close(options.closeGraceMs ?? 1_000)),
  };
}

class DnsListeners {
  readonly udp: UdpServer[] = [];
  readonly tcp: StreamServer[] = [];
  readonly tls: StreamServer[] = [];
  readonly https: HttpServer[] = [];
  readonly counters: DnsServerCounters;
  readonly #runtime: Runtime;
  readonly #options: ServeDnsOptions;
  readonly #answer: AnswerDatagram;
  readonly #proxies: ProxySources;
  readonly #sessions: TcpSessions;
  readonly #udpRequests: UdpRequests;

  constructor(runtime: Runtime, options: ServeDnsOptions) {
    const { authority } = options;
    const requests = (): Authority["requests"] => authority.requests;
    this.#runtime = runtime;
    this.#options = options;
    this.#answer = options.answer ?? authority.answer;
    this.#proxies = new ProxySources(options.proxies ?? []);
    this.#sessions = new TcpSessions(runtime, {
      answer: this.#answer,
      requests,
      proxies: this.#proxies,
      limits: options.tcp ?? {},
      tlsMemory: options.tls,
      onIdleMs: (idleMs) => (authority.tcpIdleMs = idleMs),
    });
    this.counters = Object.assign(this.#sessions.counters, {
      httpsQuestions: 0,
      udpRequestsLost: 0,
      udpAnswersLost: 0,
    });
    const { counters } = this;
    this.#udpRequests = new UdpRequests({
      requests,
      proxies: this.#proxies,
      log: runtime.log,
      onLost: () => counters.udpRequestsLost++,
    });
  }

  async bind(): Promise<void> {
    const { listen, tls, https } = this.#options;
    for (const endpoint of listen) await this.#bindBoth(endpoint);
    for (const endpoint of tls?.listen ?? []) {
      this.tls.push(
        await this.#runtime.network.serveStreams({
          ...endpoint,
          tls: { ...tls!.identity, protocols: dotProtocols },
          onConnection: (connection) => this.#sessions.accept(connection, "tls"),
        }),
      );
    }
    for (const endpoint of https?.listen ?? []) {
      const memoryBytes = (https!.memoryBytes ?? Infinity) / https!.listen.length;
      const connectionsMax = Math.min(httpConnectionsMax, tlsConnectionsMax(memoryBytes));
      this.https.push(
        await this.#runtime.network.serveHttp({
          ...endpoint,
          tls: https!.identity,
          handler: dohHandler({
            clock: this.#runtime.clock,
            answer: this.#answer,
            requests: () => this.#options.authority.requests,
            path: https!.path ?? "/dns-query",
            onQuestion: () => this.counters.httpsQuestions++,
            isPrivate: this.#options.authority.hasInternalClients,
          }),
          bodyBytesMax: dohQuestionOctetsMax,
          connectionsMax,
          busyConnectionsMax: Math.ceil(httpBusyShare * connectionsMax),
          streamsMax: httpStreamsMax,
          bufferedBytesMax: Math.min(httpBufferedBytesMax, Math.ceil(memoryBytes * httpBufferShare)),
          hasMemory: https!.hasMemory,
          requestMs: httpRequestMs,
          idleMs: httpIdleMs,
        }),
      );
    }
  }

  setIdentity(identity: TlsServerIdentity): void {
    for (const server of this.tls) server.setTls({ ...identity, protocols: dotProtocols });
    for (const server of this.https) server.setTls(identity);
  }

  async close(graceMs: number): Promise<void> {
    // Close UDP first: only deferred requests can be in flight there.
    await Promise.all(this.udp.map((server) => server[Symbol.asyncDispose]()));
    this.#udpRequests[Symbol.dispose]();
    for (const server of [...this.tcp, ...this.tls]) server.stop();
    await Promise.all([
      this.#sessions.drain(graceMs),
      ...this.https.map((server) => server[Symbol.asyncDispose]()),
    ]);
    await Promise.all([...this.tcp, ...this.tls].map((server) => server[Symbol.asyncDispose]()));
  }

  async #bindBoth(endpoint: Endpoint): Promise<void> {
    const { network } = this.#runtime;
    const serveUdp: Network["serveUdp"] = this.#options.serveUdp ?? ((options) => network.serveUdp(options));
    for (let tries = 1; ; tries++) {
      const udp = await serveUdp({
        ...endpoint,
        answer: answerProxied(this.#answer, this.#proxies),
        defer: this.#udpRequests.defer,
        onLost: () => this.counters.udpAnswersLost++,
      });
      try {
        this.tcp.push(
          await network.serveStreams({
            address: endpoint.address,
            port: udp.local.port,
            onConnection: (connection) => this.#sessions.accept(connection, "tcp"),
          }),
        );
        this.udp.push(udp);
        return;
      } catch (error) {
        await udp[Symbol.asyncDispose]();
        const isTaken = error instanceof NetworkError && error.code === "AddressInUse";
        if (!isTaken || endpoint.port !== 0 || tries === freePortTriesMax) throw error;
      }
    }
  }
}
