import { createServer, type ServerOptions } from "node:http";
import { createSecureServer, type ServerHttp2Session } from "node:http2";
import type { Server, Socket } from "node:net";
import { Server as TlsServer, TLSSocket } from "node:tls";

import type { Logger } from "../logger.ts";
import type { TlsServerIdentity } from "../tls-options.ts";
import { NetworkError, type HttpResponse, type HttpServer, type HttpServerOptions } from "../network.ts";
import { plainText } from "../plain-text.ts";
import { clientCertificateOf } from "./client-certificate.ts";
import { exchangeBytes, HttpExchange, type NodeResponse, type Peer } from "./http-exchange.ts";
import { HttpConnections, remoteOf } from "./http-connections.ts";
import { listenOn, secureContextOf } from "./listening.ts";
import { networkFailure } from "./network-failure.ts";
import type { NodeRequest } from "./request-body.ts";
import { watchSession } from "./session-ping.ts";

/** Grace period for open exchanges during shutdown. */
const closeGraceMs = 2_000;
const connectionsMax = 4_096;
const streamsMax = 1_000;
const bufferedBytesMax = 256 * 2 ** 20;
/** Longer than clients' idle timeouts, so that they rarely reuse a connection that is being closed. */
const keepAliveTimeoutMs = 120_000;
const headerBytesMax = 32 * 1024;
/** Timeout for receiving a request. Responses have no timeout. */
const requestMs = 120_000;

/** Limits against hostile peers. They do not restrict long-running responses. */
const http1Limits = {
  maxHeaderSize: headerBytesMax,
  headersTimeout: 20_000,
  connectionsCheckingInterval: 5_000,
  keepAlive: true,
  keepAliveInitialDelay: 30_000,
  noDelay: true,
} as const;

const http2Limits = {
  maxHeaderListPairs: 200,
  maxSessionMemory: 64, // megabytes
  unknownProtocolTimeout: 10_000,
} as const;

/** Serves plain HTTP/1.1, or HTTP/2 and HTTP/1.1 over TLS. */
export async function serveNodeHttp(options: HttpServerOptions, log: Logger): Promise<HttpServer> {
  const http = new NodeHttpServer(options, log);
  const local = await listenOn(http.server, options, { attempt: "serve HTTP", log });
  let closing: Promise<void> | undefined;
  return {
    local,
    setTls: (tls) => http.setTls(tls),
    [Symbol.asyncDispose]: () => (closing ??= http.close()),
  };
}

class NodeHttpServer {
  readonly server: Server;
  readonly #options: HttpServerOptions;
  readonly #log: Logger;
  readonly #connections: HttpConnections;
  readonly #sessions = new Set<ServerHttp2Session>();
  readonly #exchanges = new Set<HttpExchange>();
  /** Keyed by the HTTP/2 session or the HTTP/1.1 socket. */
  readonly #peers = new WeakMap<object, Peer>();
  #closing = false;

  constructor(options: HttpServerOptions, log: Logger) {
    this.#options = options;
    this.#log = log;
    this.server = options.tls === undefined ? this.#createPlain() : this.#createSecure(options.tls);
    this.#connections = new HttpConnections(
      {
        connectionsMax: options.connectionsMax ?? connectionsMax,
        busyConnectionsMax: options.busyConnectionsMax ?? Infinity,
        bufferedBytesMax: options.bufferedBytesMax ?? Math.max(bufferedBytesMax, 4 * options.bodyBytesMax),
        hasMemory: options.hasMemory,
      },
      log,
    );
    this.server.on("connection", (socket: Socket) => {
      this.#connections.add(socket);
      socket.setKeepAlive(true, http1Limits.keepAliveInitialDelay);
      socket.setNoDelay(true);
    });
  }

  /** Stops accepting, aborts the handlers' signals, and destroys the connections that remain after the grace period. */
  async close(): Promise<void> {
    this.#closing = true;
    const stopped = new Promise<void>((resolve) => this.server.close(() => resolve()));
    for (const exchange of this.#exchanges) exchange.abort(closingError());
    for (const session of this.#sessions) session.close(); // sends GOAWAY and waits for its streams
    const grace = setTimeout(() => {
      for (const session of this.#sessions) session.destroy();
      this.#connections.destroyAll();
    }, closeGraceMs);
    // A keep-alive connection that becomes idle now would otherwise delay shutdown until it times out.
    const sweep = setInterval(() => this.#closeIdle(), 20);
    await stopped;
    clearTimeout(grace);
    clearInterval(sweep);
  }

  setTls(tls: TlsServerIdentity): void {
    if (!(this.server instanceof TlsServer)) return;
    try {
      this.server.setSecureContext(secureContextOf(tls));
    } catch (error) {
      throw networkFailure("cannot load the TLS certificate and key", error);
    }
  }

  get #http1Limits(): ServerOptions {
    return {
      ...http1Limits,
      requestTimeout: this.#options.requestMs ?? requestMs,
      headersTimeout: Math.min(http1Limits.headersTimeout, this.#options.requestMs ?? requestMs),
      keepAliveTimeout: this.#options.idleMs ?? keepAliveTimeoutMs,
    };
  }

  #createPlain(): Server {
    return createServer(this.#http1Limits, (request, response) => this.#exchange(request, response));
  }

  #createSecure(tls: TlsServerIdentity): Server {
    const server = createSecureServer({
      ...this.#http1Limits,
      ...http2Limits,
      settings: {
        maxConcurrentStreams: this.#options.streamsMax ?? streamsMax,
        maxHeaderListSize: headerBytesMax,
        enablePush: false,
      },
      allowHTTP1: true,
      ...secureContextOf(tls),
      handshakeTimeout: 10_000,
      ...(tls.clientCaPem === undefined ? {} : { requestCert: true, rejectUnauthorized: false }),
    });
    server.on("request", (request, response) => this.#exchange(request, response));
    // Node would refuse these itself, but keep their streams open outside the limits.
    server.on("checkExpectation", (request: NodeRequest, response: NodeResponse) =>
      this.#exchange(request, response, plainText(417, "unsupported expectation\n")),
    );
    server.on("connect", (request: NodeRequest, response: NodeResponse) => {
      if ("stream" in request) this.#exchange(request, response, plainText(405, "method not allowed\n"));
      else request.socket.destroy();
    });
    server.on("session", (session) => {
      this.#sessions.add(session);
      session.once("close", () => this.#sessions.delete(session));
      session.on("error", (error) => this.#log.debug("http session failed", { error }));
      watchSession(session);
      const { idleMs } = this.#options;
      if (idleMs !== undefined) session.setTimeout(idleMs, () => session.close());
    });
    server.on("tlsClientError", (error) => this.#log.debug("tls handshake failed", { error }));
    return server;
  }

  #exchange(request: NodeRequest, response: NodeResponse, refusal?: HttpResponse): void {
    const peer = this.#peerOf(request);
    if ("stream" in request && this.#connections.isClosed(peer.client)) {
      request.stream.session?.destroy();
      return;
    }
    if (this.#isFlood(request, peer)) {
      request.socket.destroy();
      // Node may parse the rest of what it has read, which can be thousands of requests.
      this.#connections.checkMemory(exchangeBytes);
      return;
    }
    const exchange: HttpExchange = new HttpExchange(request, response, {
      handler: (complete) => {
        this.#connections.markBusy(peer.client, exchange.onClose);
        return this.#options.handler(complete);
      },
      refusal,
      bodyBytesMax: this.#options.bodyBytesMax,
      requestMs: this.#options.requestMs ?? requestMs,
      peer,
      onBuffered: this.#connections.bufferCounter(peer.client),
      onProgress: () => this.#connections.touch(peer.client),
      log: this.#log,
    });
    this.#exchanges.add(exchange);
    if (this.#closing) exchange.abort(closingError());
    const release = this.#connections.use(peer.client, exchange.onClose);
    void exchange.run().then(() => {
      this.#exchanges.delete(exchange);
      release();
    });
  }

  /**
   * Whether an HTTP/1.1 client has pipelined more requests than the HTTP/2 stream limit allows. Legitimate clients
   * never do this.
   */
  #isFlood(request: NodeRequest, { client }: Peer): boolean {
    if ("stream" in request) return false;
    const limit = this.#options.streamsMax ?? streamsMax;
    return request.socket.destroyed || this.#connections.exchangesOn(client) >= limit;
  }

  /** Cached per connection, because it parses a certificate. */
  #peerOf(request: NodeRequest): Peer {
    const session = "stream" in request ? request.stream.session : undefined;
    const connection = session ?? request.socket;
    let peer = this.#peers.get(connection);
    if (peer === undefined) {
      const socket = session?.socket ?? request.socket;
      const verifies = this.#options.tls?.clientCaPem !== undefined && socket instanceof TLSSocket;
      peer = {
        client: remoteOf(socket),
        clientCertificate: verifies ? clientCertificateOf(socket) : undefined,
      };
      this.#peers.set(connection, peer);
    }
    return peer;
  }

  #closeIdle(): void {
    if ("closeIdleConnections" in this.server && typeof this.server.closeIdleConnections === "function") {
      this.server.closeIdleConnections();
    }
  }
}

function closingError(): NetworkError {
  return new NetworkError("Closed", "the server is shutting down; retry later");
}
