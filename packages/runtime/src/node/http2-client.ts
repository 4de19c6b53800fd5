import type {
  ClientHttp2Session,
  ClientHttp2Stream,
  IncomingHttpHeaders,
  IncomingHttpStatusHeader,
} from "node:http2";
import { connect, constants } from "node:http2";
import type { TLSSocket } from "node:tls";

import type { HttpClientRequest, HttpClientResponse } from "../network.ts";
import { NetworkError } from "../network.ts";
import { networkFailure } from "./network-failure.ts";
import { BodyConsumer } from "./body-consumer.ts";
import { plainBytes } from "./bytes.ts";
import { type HttpTransport, isSafeMethod, responseHeaders } from "./http-transport.ts";
import { watchSession, type PingTimes } from "./session-ping.ts";

/** Flow control windows, per stream and per connection. */
const streamWindowBytes = 1024 * 1024;
const sessionWindowBytes = 16 * 1024 * 1024;
/** After a response has kept its reader busy for this long, other connections are read first. Node would deliver a whole window. */
const busyMsMax = 5;
/** Memory limit of a session. Above it, Node rejects responses that the server has already sent. */
const sessionMemoryMegabytes = 128;

/** Headers that belong to HTTP/1.1 connections and are errors in HTTP/2 (RFC 9113 §8.2.2). */
const connectionHeaders: ReadonlySet<string> = new Set([
  "connection",
  "host",
  "keep-alive",
  "proxy-connection",
  "transfer-encoding",
  "upgrade",
]);

export class Http2Connection implements HttpTransport {
  /**
   * Resolves when the server's SETTINGS arrive, which is its first frame (RFC 9113 §3.4), and rejects if the connection
   * closes first. Requests sent earlier could exceed the server's stream limit.
   */
  readonly settled: Promise<void>;
  readonly #session: ClientHttp2Session;
  readonly #origin: string;
  readonly #noteActivity: () => void;
  /** Streams whose responses have not been fully read. Without any, the connection lets the process exit. */
  readonly #reading = new Set<ClientHttp2Stream>();
  #failure: unknown;
  #draining = false;
  #answered = false;

  constructor(socket: TLSSocket, options: { origin: string; pingTimes: PingTimes }) {
    this.#origin = options.origin;
    this.#session = connect(options.origin, {
      createConnection: () => socket,
      settings: { enablePush: false, initialWindowSize: streamWindowBytes },
      maxSessionMemory: sessionMemoryMegabytes,
    });
    this.#noteActivity = watchSession(this.#session, options.pingTimes);
    this.#session.once("connect", () => this.#session.setLocalWindowSize(sessionWindowBytes));
    this.#session.on("goaway", () => {
      this.#draining = true;
    });
    this.#session.on("error", (error) => {
      this.#failure ??= error;
    });
    this.settled = new Promise((resolve, reject) => {
      this.#session.once("remoteSettings", () => {
        this.#session.unref();
        resolve();
      });
      this.#session.once("close", () => reject(this.#broken(`cannot connect to ${this.#origin}`, undefined)));
    });
    this.settled.catch(() => {}); // avoids an unhandled rejection if it is never awaited
  }

  get usable(): boolean {
    return !this.#draining && !this.#session.closed && !this.#session.destroyed;
  }

  /** Whether the server's limit on concurrent streams allows one more (RFC 9113 §6.5.2). */
  get hasRoom(): boolean {
    const { maxConcurrentStreams } = this.#session.remoteSettings;
    return maxConcurrentStreams === undefined || this.#reading.size < maxConcurrentStreams;
  }

  get gone(): boolean {
    return this.#session.destroyed;
  }

  async exchange(request: HttpClientRequest): Promise<HttpClientResponse | "declined"> {
    const { signal } = request;
    signal?.throwIfAborted();
    if (!this.usable) return "declined";
    const stream = this.#open(request);
    const onAbort = (): void => cancel(stream);
    signal?.addEventListener("abort", onAbort, { once: true });
    stream.once("close", () => signal?.removeEventListener("abort", onAbort));
    if (request.body === undefined) stream.end();
    else stream.end(request.body);
    const headers = await this.#head(stream, request);
    if (headers === "declined") return "declined";
    this.#answered = true;
    // Node may never free request data that the server did not read, regardless of how the stream ends.
    if (!stream.writableFinished && request.body !== undefined) this.#retire();
    this.#noteActivity();
    return {
      status: headers[":status"] ?? 0,
      headers: responseHeaders(headers),
      body: {
        [Symbol.asyncIterator]: () => this.#read(stream, signal),
        drain: (take, backpressure) => this.#drain(stream, new BodyConsumer(take, backpressure), signal),
      },
    };
  }

  async close(): Promise<void> {
    if (this.#session.destroyed) return;
    this.#failure ??= new NetworkError(
      "Closed",
      `the HTTP client for ${this.#origin} is closed; create a new one`,
    );
    const closed = new Promise<void>((resolve) => this.#session.once("close", () => resolve()));
    this.#session.ref();
    this.#session.destroy(this.#failure as Error, constants.NGHTTP2_NO_ERROR);
    await closed;
  }

  #open({ method, target, headers, body }: HttpClientRequest): ClientHttp2Stream {
    const fields: Record<string, string | string[]> = {};
    for (const [name, value] of Object.entries(headers ?? {})) {
      const lower = name.toLowerCase();
      if (!connectionHeaders.has(lower)) fields[lower] = typeof value === "string" ? value : [...value];
    }
    if (body !== undefined) fields["content-length"] = String(body.length);
    const stream = this.#session.request(
      { ...fields, ":method": method, ":path": target },
      { endStream: body === undefined },
    );
    if (this.#reading.size === 0) this.#session.ref();
    this.#reading.add(stream);
    stream.once("close", () => this.#done(stream));
    return stream;
  }

  /** Stops accepting requests, and closes the connection once the pending responses have been read. */
  #retire(): void {
    this.#draining = true;
    if (this.#reading.size === 0) this.#session.destroy();
  }

  #done(stream: ClientHttp2Stream): void {
    if (this.#reading.delete(stream) && this.#reading.size === 0) this.#session.unref();
    if (this.#draining) this.#retire();
  }

  #head(stream: ClientHttp2Stream, request: HttpClientRequest): Promise<HeadFields | "declined"> {
    const { method, target, signal } = request;
    const answeredBefore = this.#answered;
    return new Promise((resolve, reject) => {
      let failure: unknown;
      let answered = false;
      stream.once("response", (fields) => {
        answered = true;
        resolve(fields);
      });
      stream.on("error", (error) => {
        failure = error;
      });
      stream.once("close", () => {
        // One side has hit its memory limit for this connection.
        if (stream.rstCode === constants.NGHTTP2_ENHANCE_YOUR_CALM) this.#retire();
        if (answered) return; // the body's reader gets the error
        if (signal?.aborted === true) return reject(signal.reason);
        // RFC 9113 §8.7: a refused stream was not processed, whatever its method.
        if (stream.rstCode === constants.NGHTTP2_REFUSED_STREAM) return resolve("declined");
        const error = this.#broken(`${method} ${target} to ${this.#origin} failed`, failure);
        // If a reused connection breaks on the next request, assume that it was closed before the request arrived.
        const stale = answeredBefore && error.code === "Broken" && this.#session.destroyed;
        if (stale && isSafeMethod(method)) resolve("declined");
        else reject(error);
      });
    });
  }

  async *#read(
    stream: ClientHttp2Stream,
    signal: AbortSignal | undefined,
  ): AsyncGenerator<Uint8Array, void, undefined> {
    let failure: unknown;
    let complete = false;
    try {
      for await (const chunk of stream.iterator({ destroyOnReturn: false }) as AsyncIterable<Uint8Array>) {
        if (signal?.aborted === true) break;
        this.#noteActivity();
        yield plainBytes(chunk);
      }
      complete = true;
    } catch (error) {
      failure = error;
    } finally {
      if (!complete)
        cancel(stream); // the reader has stopped early, or cannot go on
      else this.#done(stream);
    }
    this.#checkComplete(stream, failure, signal);
  }

  async #drain(
    stream: ClientHttp2Stream,
    consumer: BodyConsumer,
    signal: AbortSignal | undefined,
  ): Promise<void> {
    let failure: unknown;
    let busyMs = 0;
    await new Promise<void>((resolve) => {
      const onClose = (): void => {
        if (!stream.readableEnded)
          failure ??= new Error("the stream closed before the response was complete");
        resolve();
      };
      if (stream.destroyed) return onClose();
      stream.once("error", (error) => (failure = error));
      stream.once("end", resolve);
      stream.once("close", onClose);
      stream.on("data", (chunk: Uint8Array) => {
        if (consumer.hasFailed || signal?.aborted === true) return;
        this.#noteActivity();
        const startMs = performance.now();
        consumer.pass(chunk, stream);
        if (consumer.hasFailed) return cancel(stream);
        busyMs += performance.now() - startMs;
        if (busyMs < busyMsMax || stream.isPaused()) return;
        busyMs = 0;
        stream.pause();
        setImmediate(() => stream.resume());
      });
    });
    this.#done(stream);
    consumer.throwIfFailed();
    this.#checkComplete(stream, failure, signal);
  }

  #checkComplete(stream: ClientHttp2Stream, failure: unknown, signal: AbortSignal | undefined): void {
    if (signal?.aborted === true) throw signal.reason;
    // Node ends the body of a cancelled stream as if it were complete.
    if (failure !== undefined || stream.aborted || stream.rstCode !== constants.NGHTTP2_NO_ERROR) {
      throw this.#broken(`cannot read the response from ${this.#origin}`, failure);
    }
  }

  #broken(attempt: string, failure: unknown): NetworkError {
    return networkFailure(attempt, this.#failure ?? failure ?? new Error("the server aborted the request"));
  }
}

/**
 * Resets the stream with CANCEL. The reset is deferred: if it is issued while Node delivers this connection's data,
 * it may not be sent until more data arrives.
 */
function cancel(stream: ClientHttp2Stream): void {
  setImmediate(() => {
    if (stream.destroyed) return;
    stream.close(constants.NGHTTP2_CANCEL);
    stream.destroy();
  });
}

type HeadFields = IncomingHttpHeaders & IncomingHttpStatusHeader;
