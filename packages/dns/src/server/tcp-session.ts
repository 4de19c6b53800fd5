import {
  deferred,
  ReusedClient,
  type AnswerDatagram,
  type DatagramClient,
  type Logger,
  type StreamConnection,
  type StreamSink,
} from "@meridian/runtime";
import { freeBytes } from "@meridian/runtime/internal";
import { toFrame } from "../message/frame-reader.ts";
import { headerOctets } from "../message/header.ts";
import type { RequestPipeline } from "./dns-request.ts";
import { ProxyHeader, proxyHeaderOctetsMax } from "./proxy-header.ts";
import type { TcpOutput } from "./tcp-output.ts";
import type { TcpSlices } from "./tcp-slices.ts";

/** Limit on concurrent deferred requests per connection. Reading pauses at the limit. */
const requestsMax = 8;
/** The objects of a deferred request, apart from its message. */
const requestOverheadBytes = 4 * 1024;
/** The unsent responses of a congested connection that keeps its own copies, as TLS does. */
const congestedBytes = 256 * 1024;
/** Unprocessed input counts this many times, because a paused TLS socket still reads ahead. */
const unprocessedFactors = { tcp: 1, tls: 8 };

export interface TcpSessionHost {
  readonly answer: AnswerDatagram;
  /** Answers what `answer` defers. */
  readonly requests: () => RequestPipeline | undefined;
  readonly output: TcpOutput;
  readonly slices: TcpSlices;
  readonly monotonicMs: () => number;
  readonly log: Logger;
  /** A longer message resets the connection. */
  readonly frameOctetsMax: number;
  /** A connection is closed after this many queries. */
  readonly questionsMax: number;
  /** Called after a read that completed at least one query, with their number. */
  readonly onActive: (session: TcpSession, questions: number) => void;
  /** Called with each change of `bufferedBytes`. It may reset any session. */
  readonly onBuffered: (changeBytes: number) => void;
  /** Called with the bytes that a TLS connection has received and sent, which become garbage. It may reset any session. */
  readonly onTlsTraffic: (bytes: number) => void;
  readonly onClose: (session: TcpSession) => void;
}

export interface TcpSessionOptions {
  readonly connection: StreamConnection;
  readonly transport: "tcp" | "tls";
  /** Whether a peer is a trusted proxy, which must send a PROXY header first. */
  readonly proxied: (peer: DatagramClient) => boolean;
}

/**
 * One TCP or TLS connection. The queries of one read are answered in order, with one write per time slice. Deferred requests are
 * answered out of order, when they are ready (RFC 7766 §7).
 *
 * Reading pauses while the client does not read its responses, so at most one batch and one response are queued.
 */
export class TcpSession implements StreamSink {
  /** Monotonic time of the last complete query or finished request. Initially the time of the connection. */
  activeMs: number;
  queryCount = 0;
  /** Monotonic time at which the client stopped reading responses, or `undefined`. */
  congestedSinceMs: number | undefined;
  /** An estimate of the memory that its pending queries and their responses take. 0 once it has ended. */
  bufferedBytes = 0;
  /** The remote end, to which connection limits apply. For a proxied connection, this is the proxy. */
  readonly peer: DatagramClient;
  readonly proxied: boolean;
  readonly transport: "tcp" | "tls";
  /** The peer's IPv4 address or IPv6 /64, which is the range that one client typically controls. */
  readonly network: string;
  /** Why the connection ended; undefined while it is open. */
  end: "clean" | "reset" | "evicted" | "expired" | undefined;
  readonly #host: TcpSessionHost;
  readonly #connection: StreamConnection;
  readonly #client: ReusedClient;
  #awaitsProxy: boolean;
  /** Buffer for an incomplete frame or PROXY header. */
  #partial: Uint8Array | undefined;
  #filled = 0;
  /** First octet of the length prefix if a read ended in the middle of it, otherwise -1. */
  #firstOctet = -1;
  /** Input that was received but not yet processed when reading paused. */
  #unprocessed: Uint8Array | undefined;
  #awaitsSlice = false;
  #requests = 0;
  #requestBytes = 0;
  /** Answers to queries that the client has not read. Transfers are often congested, and have their own limits. */
  #unsentBytes = 0;
  #unsentBatch: Uint8Array | undefined;
  /** Received and sent since the last `#countBuffers`. */
  #trafficBytes = 0;
  #abort: AbortController | undefined;
  #onDrain: (() => void)[] = [];
  #peerEnded = false;
  #draining = false;
  #sentEnd = false;

  constructor(host: TcpSessionHost, options: TcpSessionOptions) {
    const { connection, transport } = options;
    this.#host = host;
    this.#connection = connection;
    this.transport = transport;
    this.#client = new ReusedClient(transport, connection.remote);
    this.peer = this.#client.copy();
    this.proxied = options.proxied(this.peer);
    this.network = this.peer.octets.subarray(0, this.peer.octetCount === 4 ? 4 : 8).join(".");
    this.#awaitsProxy = this.proxied;
    this.activeMs = host.monotonicMs();
    if (transport === "tls" && !this.proxied) connection.secure(new Uint8Array());
  }

  /** Whether a request is waiting or in progress, in which case the connection is not idle. */
  get busy(): boolean {
    return this.#requests > 0 || this.#awaitsSlice;
  }

  onOctets(octets: Uint8Array): void {
    if (this.end !== undefined || this.#sentEnd) return;
    this.#trafficBytes += octets.length;
    if (this.#awaitsProxy) this.#readProxyHeader(octets);
    else this.#read(octets);
    this.#countBuffers();
  }

  onDrain(): void {
    this.congestedSinceMs = undefined;
    this.#freeOutput();
    for (const resolve of this.#onDrain.splice(0)) resolve();
    this.#resumeReading();
  }

  onEnd(): void {
    this.#peerEnded = true;
    this.#endIfDone();
  }

  onClose(): void {
    this.end ??= this.#sentEnd ? "clean" : "reset";
    this.#abort?.abort();
    this.#freeInput();
    this.#freeOutput();
    this.#countBuffers();
    for (const resolve of this.#onDrain.splice(0)) resolve();
    this.#host.onClose(this);
  }

  /** Closes the connection once the pending responses are sent. */
  drain(): void {
    this.#draining = true;
    this.#endIfDone();
  }

  reset(reason: "reset" | "evicted" | "expired"): void {
    this.end ??= reason;
    this.#freeInput();
    this.#countBuffers();
    this.#connection.destroy();
  }

  #freeInput(): void {
    freeBytes(this.#partial);
    freeBytes(this.#unprocessed);
    this.#partial = undefined;
    this.#unprocessed = undefined;
  }

  /** The kernel may read the batch until the connection has drained or closed. */
  #freeOutput(): void {
    freeBytes(this.#unsentBatch);
    this.#unsentBatch = undefined;
    this.#unsentBytes = 0;
  }

  #countBuffers(): void {
    const unprocessedBytes = unprocessedFactors[this.transport] * (this.#unprocessed?.length ?? 0);
    const inputBytes = (this.#partial?.length ?? 0) + unprocessedBytes;
    const bytes = this.end === undefined ? inputBytes + this.#requestBytes + this.#unsentBytes : 0;
    const changeBytes = bytes - this.bufferedBytes;
    this.bufferedBytes = bytes;
    if (changeBytes !== 0) this.#host.onBuffered(changeBytes);
    const trafficBytes = this.#trafficBytes;
    this.#trafficBytes = 0;
    if (this.transport === "tls" && trafficBytes > 0) this.#host.onTlsTraffic(trafficBytes);
  }

  #readProxyHeader(octets: Uint8Array): void {
    this.#partial ??= new Uint8Array(proxyHeaderOctetsMax);
    const taken = Math.min(octets.length, this.#partial.length - this.#filled);
    this.#partial.set(octets.subarray(0, taken), this.#filled);
    const before = this.#filled;
    this.#filled += taken;
    const header = new ProxyHeader();
    const verdict = header.read(this.#partial, 0, this.#filled, "stream");
    if (verdict === "short") return;
    if (verdict === "bad") return this.reset("reset");
    if (!header.local) {
      this.#client.setOctets(this.#partial, header.addressAt, header.addressOctets, header.port);
    }
    this.#awaitsProxy = false;
    this.#partial = undefined;
    this.#filled = 0;
    const rest = octets.subarray(header.length - before);
    if (this.transport === "tls") this.#connection.secure(rest);
    else this.#read(rest);
  }

  /** Answers every query that this chunk completes. */
  #read(octets: Uint8Array): void {
    const { output, slices } = this.#host;
    const countBefore = this.queryCount;
    const { length } = octets;
    let at = 0;
    slices.begin();
    while (at < length) {
      if (slices.isSpent) {
        this.#waitForSlice(octets.slice(at));
        break;
      }
      if (this.#partial === undefined && this.#firstOctet < 0 && at + 1 < length) {
        // Fast path: most queries arrive in one read, and are answered without copying.
        const frameLength = (octets[at]! << 8) | octets[at + 1]!;
        if (this.#isBadLength(frameLength)) return this.#resetRead();
        if (at + 2 + frameLength <= length) {
          if (!this.#take(octets, at + 2, frameLength)) return this.#resetRead();
          at += 2 + frameLength;
        } else {
          this.#beginPartial(frameLength);
          at += 2;
        }
      } else {
        at = this.#fill(octets, at);
        if (at < 0) return this.#resetRead();
      }
      if (output.full) this.#flush();
      slices.count();
      if (this.#mustWait) {
        if (at < length) this.#unprocessed = octets.slice(at);
        this.#connection.pause();
        break;
      }
    }
    this.#flush();
    if (this.congestedSinceMs !== undefined) this.#connection.pause();
    if (this.queryCount === countBefore) return;
    this.activeMs = this.#host.monotonicMs();
    this.#host.onActive(this, this.queryCount - countBefore);
    if (this.queryCount >= this.#host.questionsMax) this.drain();
  }

  #waitForSlice(unprocessed: Uint8Array): void {
    this.#unprocessed = unprocessed;
    this.#awaitsSlice = true;
    this.#connection.pause();
    this.#host.slices.wait(() => {
      this.#awaitsSlice = false;
      this.#resumeReading();
    });
  }

  get #mustWait(): boolean {
    return this.#awaitsSlice || this.congestedSinceMs !== undefined || this.#requests >= requestsMax;
  }

  #isBadLength(length: number): boolean {
    return length < headerOctets || length > this.#host.frameOctetsMax;
  }

  #beginPartial(length: number): void {
    this.#partial = new Uint8Array(length);
    this.#filled = 0;
  }

  /** Continues an incomplete frame and answers it when complete. Returns the next offset, or -1 on invalid input. */
  #fill(octets: Uint8Array, from: number): number {
    let at = from;
    if (this.#partial === undefined) {
      if (this.#firstOctet < 0) {
        this.#firstOctet = octets[at]!;
        return at + 1;
      }
      const length = (this.#firstOctet << 8) | octets[at++]!;
      this.#firstOctet = -1;
      if (this.#isBadLength(length)) return -1;
      this.#beginPartial(length);
    }
    const partial = this.#partial!;
    const taken = Math.min(partial.length - this.#filled, octets.length - at);
    partial.set(octets.subarray(at, at + taken), this.#filled);
    this.#filled += taken;
    at += taken;
    if (this.#filled < partial.length) return at;
    this.#partial = undefined;
    const isQuery = this.#take(partial, 0, partial.length);
    freeBytes(partial);
    return isQuery ? at : -1;
  }

  /** Answers or defers one query. Returns false if the message is not a query that can be handled. */
  #take(octets: Uint8Array, at: number, length: number): boolean {
    const { output, answer } = this.#host;
    const answered = output.add(answer, octets, at, length, this.#client);
    // A message that UDP would drop is not a query, so the connection is reset.
    if (answered === 0) return false;
    this.queryCount++;
    if (answered !== deferred) return true;
    const requests = this.#host.requests();
    if (requests === undefined) return false;
    this.#host.slices.countDeferred();
    void this.#serve(requests, octets.slice(at, at + length));
    return true;
  }

  async #serve(requests: RequestPipeline, message: Uint8Array): Promise<void> {
    this.#requests++;
    this.#requestBytes += requestOverheadBytes + message.length;
    this.#abort ??= new AbortController();
    const { signal } = this.#abort;
    try {
      for await (const answer of requests.handle({ message, client: this.#client, signal })) {
        if (this.end !== undefined) break;
        this.#connection.send(toFrame(answer));
        this.#checkCongestion();
        if (this.congestedSinceMs !== undefined) {
          await new Promise<void>((resolve) => this.#onDrain.push(resolve));
        }
      }
    } catch (error) {
      if (!signal.aborted) this.#host.log.warn("failed to answer a TCP request", { error });
      // The response is incomplete or missing. Reset, so that the client does not wait for it.
      this.reset("reset");
    }
    this.#requests--;
    this.#requestBytes -= requestOverheadBytes + message.length;
    this.activeMs = this.#host.monotonicMs();
    this.#resumeReading();
    this.#endIfDone();
  }

  #flush(): void {
    const wasCongested = this.congestedSinceMs !== undefined;
    this.#trafficBytes += this.#host.output.length;
    const batch = this.#host.output.flush(this.#connection);
    this.#checkCongestion();
    if (wasCongested || this.congestedSinceMs === undefined) return;
    this.#unsentBatch = batch;
    this.#unsentBytes = batch?.length ?? congestedBytes;
  }

  #checkCongestion(): void {
    if (this.#connection.congested) this.congestedSinceMs ??= this.#host.monotonicMs();
  }

  #resetRead(): void {
    this.#host.output.clear();
    this.reset("reset");
  }

  #resumeReading(): void {
    if (this.end === undefined && !this.#mustWait) {
      const unprocessed = this.#unprocessed;
      this.#unprocessed = undefined;
      this.#connection.resume();
      if (unprocessed !== undefined) this.#read(unprocessed);
      freeBytes(unprocessed);
      this.#endIfDone();
    }
    this.#countBuffers();
  }

  /** After a half-close or a drain, closes our side once all responses are sent. */
  #endIfDone(): void {
    if (this.#sentEnd || !(this.#peerEnded || this.#draining)) return;
    if (this.#requests > 0 || this.#unprocessed !== undefined) return;
    this.#sentEnd = true;
    this.#connection.end();
  }
}
