import type { AnswerDatagram, Runtime, StreamConnection, StreamSink } from "@meridian/runtime";
import type { RequestPipeline } from "./dns-request.ts";
import type { ProxySources } from "./proxy-sources.ts";
import { TcpOutput } from "./tcp-output.ts";
import { TcpSession, type TcpSessionHost } from "./tcp-session.ts";
import { TcpSlices } from "./tcp-slices.ts";
import { tlsConnectionsMax, type TlsMemory } from "./tls-memory.ts";

/** Timeout for the first query of a connection. */
const firstQueryTimeoutMs = 8_000;
/** Timeout for a client that does not read its responses. */
export const congestedMs = 10_000;
/** Above this fraction of the connection limit, the idle timeout drops to `crowdedIdleMs`. */
const crowdedShare = 0.75;
const crowdedIdleMs = 3_000;
const defaultConnectionsMax = 1_000;
const sweepMs = 1_000;
/** The limit on all connections' buffers. A few clients can pipeline much, but not all at once. */
const bufferedBytesMax = { perConnection: 8 * 1024, atLeast: 8 * 2 ** 20 };
/** The approximate memory of an idle TLS connection. */
const tlsConnectionBytes = 64 * 1024;
const memoryCheckBytes = 2 ** 20;
/** Up to this many TLS connections are served even if memory is low, because closing them would free little. */
const fewTlsConnections = 48;

/** Resource limits for TCP and TLS connections. */
export interface TcpLimits {
  /** The idle timeout. Default 30,000. It drops to at most 3,000 while over 75% of `connectionsMax` are open. */
  readonly idleMs?: number;
  /**
   * The connection limit across all endpoints. At the limit, a new connection evicts the longest idle one. Default
   * 1,000. Their pending queries and unsent answers may take 8 KiB times this limit, and at least 8 MiB. Above that, the
   * connection that holds the most is evicted. Up to 1,000, `tls.memoryBytes` can lower the limit for TLS.
   */
  readonly connectionsMax?: number;
  /** The connection limit for each IPv4 address or IPv6 /64. Trusted proxies are exempt. Default 100. */
  readonly connectionsPerClientMax?: number;
  /** Closes a connection after this many queries. Default: no limit. */
  readonly questionsMax?: number;
  /** A message over this size resets the connection. Default 16,384 bytes. Large updates need up to 65,535. */
  readonly questionOctetsMax?: number;
}

/** Counters of TCP and TLS connections. All are cumulative except `tcpOpen`. */
export interface TcpCounters {
  /** Connections accepted. */
  tcpConnections: number;
  /** Connections currently open. */
  tcpOpen: number;
  /** Connections closed to make room for a new one, or for the buffers of the others. */
  tcpEvicted: number;
  /** Connections closed because they were idle or did not read their responses. */
  tcpExpired: number;
  /** Connections reset because of invalid input, or aborted by the client. */
  tcpReset: number;
  tcpQuestions: number;
  tlsQuestions: number;
}

export interface TcpSessionsOptions {
  readonly answer: AnswerDatagram;
  readonly requests: () => RequestPipeline | undefined;
  readonly proxies: ProxySources;
  readonly limits: TcpLimits;
  readonly tlsMemory?: TlsMemory | undefined;
  /** Called with the idle timeout to advertise in the TCP keepalive option, initially and whenever it changes. */
  readonly onIdleMs: (idleMs: number) => void;
}

/** Tracks all TCP and TLS connections of a server, and enforces their limits and timeouts. */
export class TcpSessions {
  readonly counters: TcpCounters = {
    tcpConnections: 0,
    tcpOpen: 0,
    tcpEvicted: 0,
    tcpExpired: 0,
    tcpReset: 0,
    tcpQuestions: 0,
    tlsQuestions: 0,
  };
  readonly #runtime: Runtime;
  readonly #options: TcpSessionsOptions;
  readonly #idleMs: number;
  readonly #connectionsMax: number;
  readonly #perClientMax: number;
  readonly #tlsConnectionsMax: number;
  readonly #host: TcpSessionHost;
  /** Ordered by last activity, longest idle first. */
  readonly #sessions = new Set<TcpSession>();
  readonly #perClient = new Map<string, number>();
  #tlsCount = 0;
  #uncheckedTlsBytes = 0;
  #bufferedBytes = 0;
  #crowded = false;
  #draining = false;
  #stopSweep: (() => void) | undefined;
  #onEmpty: (() => void) | undefined;

  constructor(runtime: Runtime, options: TcpSessionsOptions) {
    const { limits } = options;
    this.#runtime = runtime;
    this.#options = options;
    this.#idleMs = limits.idleMs ?? 30_000;
    this.#connectionsMax = limits.connectionsMax ?? defaultConnectionsMax;
    this.#perClientMax = limits.connectionsPerClientMax ?? 100;
    const isRaised = this.#connectionsMax > defaultConnectionsMax;
    this.#tlsConnectionsMax = isRaised ? Infinity : tlsConnectionsMax(options.tlsMemory?.memoryBytes);
    this.#host = {
      answer: options.answer,
      requests: options.requests,
      output: new TcpOutput(),
      slices: new TcpSlices(runtime.clock),
      monotonicMs: () => runtime.clock.monotonicMs(),
      log: runtime.log,
      frameOctetsMax: limits.questionOctetsMax ?? 16 * 1024,
      questionsMax: limits.questionsMax ?? Infinity,
      onActive: (session, questions) => this.#recordActivity(session, questions),
      onBuffered: (changeBytes) => this.#addBufferedBytes(changeBytes),
      onTlsTraffic: (bytes) => this.#checkTlsMemory(bytes),
      onClose: (session) => this.#remove(session),
    };
    options.onIdleMs(this.#idleMs);
  }

  accept(connection: StreamConnection, transport: "tcp" | "tls"): StreamSink {
    const { proxies } = this.#options;
    const session = new TcpSession(this.#host, {
      connection,
      transport,
      proxied: (peer) => proxies.has(peer),
    });
    if (this.#draining) {
      session.reset("evicted");
      return session;
    }
    if (transport === "tls") {
      this.#checkTlsMemory(tlsConnectionBytes);
      if (this.#tlsCount >= this.#tlsConnectionsMax) this.#evict(isTls);
      this.#tlsCount++;
    }
    if (this.#sessions.size >= this.#connectionsMax) this.#evict(() => true);
    const { network } = session;
    const clientConnections = this.#perClient.get(network) ?? 0;
    if (clientConnections >= this.#perClientMax && !session.proxied)
      this.#evict((each) => each.network === network);
    this.#perClient.set(network, (this.#perClient.get(network) ?? 0) + 1);
    this.counters.tcpConnections++;
    this.#sessions.add(session);
    this.#onSizeChanged();
    this.#stopSweep ??= this.#runtime.clock.after(sweepMs, () => this.#sweep());
    return session;
  }

  /** Closes all connections once their pending responses are sent. Resets those still open after `graceMs`. */
  async drain(graceMs: number): Promise<void> {
    this.#draining = true;
    this.#options.onIdleMs(0);
    for (const session of this.#sessions) session.drain();
    if (this.#sessions.size > 0) {
      await new Promise<void>((resolve) => {
        const cancel = this.#runtime.clock.after(graceMs, resolve);
        this.#onEmpty = () => {
          cancel();
          resolve();
        };
      });
    }
    for (const session of this.#sessions) session.reset("expired");
    this.#stopSweep?.();
  }

  #recordActivity(session: TcpSession, questions: number): void {
    if (session.transport === "tls") this.counters.tlsQuestions += questions;
    else this.counters.tcpQuestions += questions;
    if (!this.#sessions.delete(session)) return;
    this.#sessions.add(session);
  }

  #addBufferedBytes(changeBytes: number): void {
    const { perConnection, atLeast } = bufferedBytesMax;
    this.#bufferedBytes += changeBytes;
    if (changeBytes < 0 || this.#bufferedBytes <= Math.max(atLeast, perConnection * this.#connectionsMax))
      return;
    // It holds at least as much as was added, so one is enough.
    let largest: TcpSession | undefined;
    for (const session of this.#sessions)
      if (session.bufferedBytes > (largest?.bufferedBytes ?? 0)) largest = session;
    if (largest !== undefined) this.#close(largest, "evicted");
  }

  /** Counts an allocation, and enforces `hasMemory` after each MiB. */
  #checkTlsMemory(allocatedBytes: number): void {
    this.#uncheckedTlsBytes += allocatedBytes;
    if (this.#uncheckedTlsBytes < memoryCheckBytes) return;
    this.#uncheckedTlsBytes = 0;
    if (this.#options.tlsMemory?.hasMemory?.() !== false || this.#tlsCount <= fewTlsConnections) return;
    const count = Math.ceil(this.#tlsCount / 2);
    this.#runtime.log.warn("memory is low; closing DNS over TLS connections", { count });
    for (const session of [...this.#sessions].filter(isTls).slice(0, count)) this.#close(session, "evicted");
  }

  /** Stops tracking a session. Safe to call more than once. */
  #remove(session: TcpSession): void {
    if (!this.#sessions.delete(session)) return;
    if (isTls(session)) this.#tlsCount--;
    const left = (this.#perClient.get(session.network) ?? 1) - 1;
    if (left > 0) this.#perClient.set(session.network, left);
    else this.#perClient.delete(session.network);
    if (session.end === "reset") this.counters.tcpReset++;
    else if (session.end === "evicted") this.counters.tcpEvicted++;
    else if (session.end === "expired") this.counters.tcpExpired++;
    this.#onSizeChanged();
    if (this.#sessions.size === 0) this.#onEmpty?.();
  }

  #onSizeChanged(): void {
    const { size } = this.#sessions;
    this.counters.tcpOpen = size;
    const crowded = size > this.#connectionsMax * crowdedShare;
    if (crowded === this.#crowded || this.#draining) return;
    this.#crowded = crowded;
    this.#options.onIdleMs(crowded ? Math.min(crowdedIdleMs, this.#idleMs) : this.#idleMs);
  }

  /** Evicts the longest idle connection among the candidates. Busy connections are evicted last. */
  #evict(isCandidate: (session: TcpSession) => boolean): void {
    let longest: TcpSession | undefined;
    for (const session of this.#sessions) {
      if (!isCandidate(session)) continue;
      longest ??= session;
      if (session.busy) continue;
      longest = session;
      break;
    }
    if (longest !== undefined) this.#close(longest, "evicted");
  }

  /** Removes the session immediately, although the connection closes asynchronously. */
  #close(session: TcpSession, reason: "evicted" | "expired"): void {
    session.reset(reason);
    this.#remove(session);
  }

  #sweep(): void {
    const now = this.#runtime.clock.monotonicMs();
    const idleMs = this.#crowded ? Math.min(crowdedIdleMs, this.#idleMs) : this.#idleMs;
    for (const session of this.#sessions) {
      const allowedMs = session.queryCount === 0 ? Math.min(firstQueryTimeoutMs, idleMs) : idleMs;
      const { congestedSinceMs } = session;
      const isIdle = !session.busy && now - session.activeMs >= allowedMs;
      const expired = congestedSinceMs === undefined ? isIdle : now - congestedSinceMs >= congestedMs;
      if (expired) this.#close(session, "expired");
    }
    this.#stopSweep =
      this.#sessions.size > 0 ? this.#runtime.clock.after(sweepMs, () => this.#sweep()) : undefined;
  }
}

function isTls({ transport }: TcpSession): boolean {
  return transport === "tls";
}
