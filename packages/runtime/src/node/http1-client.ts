import type { ClientRequest, IncomingMessage } from "node:http";
import { Agent as PlainAgent, request as requestPlain } from "node:http";
import { Agent as TlsAgent, request as requestTls } from "node:https";
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";

import type { HttpClientOptions, HttpClientRequest, HttpClientResponse } from "../network.ts";
import { NetworkError } from "../network.ts";
import { networkFailure } from "./network-failure.ts";
import { BodyConsumer } from "./body-consumer.ts";
import { plainBytes } from "./bytes.ts";
import { type HttpTransport, isSafeMethod, responseHeaders } from "./http-transport.ts";
import { connectTls, connectTunnel, hostAndPort, tlsOptions } from "./tls-dialing.ts";

const connectTimeoutMs = 10_000;
/** After this idle time the kernel probes once a second and gives up after ten probes, or 25 s in total. */
const keepAliveIdleMs = 15_000;

/** A pool of HTTP/1.1 keep-alive connections to one origin. */
export class Http1Connections implements HttpTransport {
  readonly #options: HttpClientOptions;
  readonly #agent: PlainAgent | TlsAgent;
  readonly #closing = new AbortController();
  readonly #guarded = new WeakSet<Socket>();
  readonly usable: boolean = true;
  readonly hasRoom: boolean = true;
  readonly gone: boolean = false;

  /** `probe` is the TLS connection on which the server chose HTTP/1.1. It is closed, and the pool opens its own. */
  constructor(options: HttpClientOptions, probe?: TLSSocket) {
    probe?.destroy();
    this.#options = options;
    const pooling = { keepAlive: true, keepAliveMsecs: keepAliveIdleMs, maxFreeSockets: 16 };
    this.#agent =
      probe === undefined
        ? new PlainAgent(pooling)
        : new TlsAgent({ ...pooling, ...tlsOptions(options), ALPNProtocols: ["http/1.1"] });
    const isPinned = probe !== undefined && options.tls?.pinnedSha256 !== undefined;
    if (options.proxyUrl !== undefined || isPinned) this.#useOwnDialer(probe !== undefined);
  }

  async exchange(request: HttpClientRequest): Promise<HttpClientResponse | "declined"> {
    const { method, target, headers, body, signal } = request;
    signal?.throwIfAborted();
    const { hostname, port } = hostAndPort(this.#options.origin);
    const send = this.#agent instanceof TlsAgent ? requestTls : requestPlain;
    const outgoing = send({
      agent: this.#agent,
      host: hostname,
      port,
      method,
      path: target,
      headers: { ...headers, ...(body === undefined ? {} : { "content-length": body.length }) },
      signal,
    });
    const connecting = setTimeout(() => outgoing.destroy(timedOut()), connectTimeoutMs);
    outgoing.on("socket", (socket) => {
      this.#guard(socket);
      socket.setKeepAlive(true, keepAliveIdleMs);
      if (socket.connecting) socket.once("connect", () => clearTimeout(connecting));
      else clearTimeout(connecting);
    });
    outgoing.end(body);
    try {
      const incoming = await head(outgoing);
      return {
        status: incoming.statusCode ?? 0,
        headers: responseHeaders(incoming.headers),
        body: {
          [Symbol.asyncIterator]: () => this.#read(incoming, signal),
          drain: (take, backpressure) => this.#drain(incoming, new BodyConsumer(take, backpressure), signal),
        },
      };
    } catch (error) {
      if (signal?.aborted === true) throw signal.reason;
      // The server closed the idle connection just as it was reused, so it has not seen the request.
      if (outgoing.reusedSocket && isReset(error) && isSafeMethod(method)) return "declined";
      throw networkFailure(`${method} ${target} to ${this.#options.origin} failed`, error);
    } finally {
      clearTimeout(connecting);
    }
  }

  async close(): Promise<void> {
    this.#closing.abort(new NetworkError("Closed", "the HTTP client is closed; create a new one"));
    this.#agent.destroy();
  }

  /**
   * A socket has no error listener between the end of a response and its return to the pool, so an abort at that moment
   * would crash the process. While the socket is in use, its errors are still reported through the request.
   */
  #guard(socket: Socket): void {
    if (this.#guarded.has(socket)) return;
    this.#guarded.add(socket);
    socket.on("error", () => {});
  }

  /** Keeps Node's pool, but opens its connections here: Node's agent supports neither proxies nor pins. */
  #useOwnDialer(secure: boolean): void {
    const { signal } = this.#closing;
    const createConnection = (_: unknown, done: (error: unknown, socket?: Socket) => void): void => {
      const connecting: Promise<Socket> = secure
        ? connectTls(this.#options, signal, ["http/1.1"])
        : connectTunnel(this.#options, signal);
      // oxlint-disable-next-line promise/no-callback-in-promise -- the agent wants a callback
      connecting.then((socket) => done(null, socket), done);
    };
    Object.assign(this.#agent, { createConnection });
  }

  async #drain(
    incoming: IncomingMessage,
    consumer: BodyConsumer,
    signal: AbortSignal | undefined,
  ): Promise<void> {
    try {
      await new Promise<void>((resolve, reject) => {
        incoming.once("error", reject);
        incoming.once("end", resolve);
        incoming.once("close", () =>
          reject(new Error("the connection closed before the response was complete")),
        );
        incoming.on("data", (chunk: Uint8Array) => {
          if (signal?.aborted === true) return;
          consumer.pass(chunk, incoming);
          if (consumer.hasFailed) incoming.destroy();
        });
        if (incoming.destroyed && !incoming.readableEnded) reject(new Error("the connection is closed"));
      });
      if (consumer.hasFailed || signal?.aborted === true) throw new Error("the response was cancelled");
    } catch (error) {
      consumer.throwIfFailed();
      if (signal?.aborted === true) throw signal.reason;
      throw networkFailure(`cannot read the response from ${this.#options.origin}`, error);
    }
  }

  async *#read(
    incoming: IncomingMessage,
    signal: AbortSignal | undefined,
  ): AsyncGenerator<Uint8Array, void, undefined> {
    try {
      for await (const chunk of incoming as AsyncIterable<Uint8Array>) yield plainBytes(chunk);
    } catch (error) {
      if (signal?.aborted === true) throw signal.reason;
      throw networkFailure(`cannot read the response from ${this.#options.origin}`, error);
    }
  }
}

function head(outgoing: ClientRequest): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    outgoing.once("response", resolve);
    outgoing.on("error", reject);
    // After an unsolicited `101 Switching Protocols`, Node closes the request without an error.
    outgoing.once("close", () => reject(new Error("the server closed the connection without a response")));
  });
}

function isReset(error: unknown): boolean {
  return error instanceof Error && "code" in error && (error.code === "ECONNRESET" || error.code === "EPIPE");
}

function timedOut(): Error {
  return Object.assign(new Error(`connection timed out after ${connectTimeoutMs} ms`), { code: "ETIMEDOUT" });
}
