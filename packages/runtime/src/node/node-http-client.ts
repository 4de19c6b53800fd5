import type { HttpClient, HttpClientOptions, HttpClientRequest, HttpClientResponse } from "../network.ts";
import { NetworkError } from "../network.ts";
import { whileWaiting } from "../while-waiting.ts";
import type { HttpTransport } from "./http-transport.ts";
import { gunzipped } from "./gunzipped-body.ts";
import { Http1Connections } from "./http1-client.ts";
import { Http2Connection } from "./http2-client.ts";
import { networkFailure } from "./network-failure.ts";
import { defaultPingTimes, type PingTimes } from "./session-ping.ts";
import { connectTls } from "./tls-dialing.ts";

/** Total attempts for a request that is safe to retry on another connection. */
const triesMax = 3;
/** Maximum HTTP/2 connections to one origin. Once all are full, further requests are queued. */
const connectionsMax = 16;

/**
 * An HTTP client for one origin: HTTP/2 over TLS if the server offers it, otherwise HTTP/1.1 with keep-alive. It opens
 * another HTTP/2 connection only when the existing ones reach the server's stream limit.
 */
export class NodeHttpClient implements HttpClient {
  readonly #options: HttpClientOptions;
  readonly #origin: URL;
  readonly #pingTimes: PingTimes;
  readonly #transports = new Set<HttpTransport>();
  #opening: Promise<void> | undefined;
  readonly #closing = new AbortController();

  constructor(options: HttpClientOptions, pingTimes: PingTimes = defaultPingTimes) {
    this.#options = options;
    this.#origin = new URL(options.origin);
    this.#pingTimes = pingTimes;
  }

  async request(request: HttpClientRequest): Promise<HttpClientResponse> {
    if (request.compressed !== true) return this.#exchange(request);
    const headers = { ...request.headers, "accept-encoding": "gzip" };
    const response = await this.#exchange({ ...request, headers });
    return gunzipped(response, `cannot read the response from ${this.#options.origin}`);
  }

  async #exchange(request: HttpClientRequest): Promise<HttpClientResponse> {
    const { signal } = request;
    for (let tries = 1; ; tries++) {
      let transport = this.#ready(signal);
      while (transport === undefined) {
        await whileWaiting(this.#open(), signal);
        transport = this.#ready(signal);
      }
      const response = await transport.exchange(request);
      if (response !== "declined") return response;
      if (tries === triesMax) {
        throw new NetworkError(
          "Closed",
          `${this.#options.origin} refused the request repeatedly and may be shutting down; retry later`,
        );
      }
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort(
      new NetworkError("Closed", `the HTTP client for ${this.#options.origin} is closed; create a new one`),
    );
    await this.#opening?.catch(() => {});
    await Promise.all([...this.#transports].map((transport) => transport.close()));
  }

  /** Returns a transport that can take a request. Use it synchronously, before another request fills it. */
  #ready(signal: AbortSignal | undefined): HttpTransport | undefined {
    signal?.throwIfAborted();
    this.#closing.signal.throwIfAborted();
    let full: HttpTransport | undefined;
    for (const transport of this.#transports) {
      if (transport.gone) this.#transports.delete(transport);
      else if (transport.usable && transport.hasRoom) return transport;
      else if (transport.usable) full = transport;
    }
    return this.#transports.size < connectionsMax ? undefined : full;
  }

  /** Opens a connection. Concurrent requests share the attempt. */
  #open(): Promise<void> {
    this.#opening ??= this.#connect()
      .then(async (transport) => {
        this.#transports.add(transport);
        if (!this.#closing.signal.aborted) return;
        await transport.close();
        throw this.#closing.signal.reason;
      })
      .finally(() => {
        this.#opening = undefined;
      });
    return this.#opening;
  }

  /** Waits for the server's SETTINGS, so that the queued requests do not exceed its stream limit. */
  async #settled(connection: Http2Connection): Promise<Http2Connection> {
    const onClosing = (): void => void connection.close();
    this.#closing.signal.addEventListener("abort", onClosing, { once: true });
    try {
      await connection.settled;
    } finally {
      this.#closing.signal.removeEventListener("abort", onClosing);
    }
    return connection;
  }

  async #connect(): Promise<HttpTransport> {
    if (this.#origin.protocol === "http:") return new Http1Connections(this.#options);
    try {
      const socket = await connectTls(this.#options, this.#closing.signal);
      if (socket.alpnProtocol === "h2") {
        const { origin } = this.#origin;
        return await this.#settled(new Http2Connection(socket, { origin, pingTimes: this.#pingTimes }));
      }
      return new Http1Connections(this.#options, socket);
    } catch (error) {
      throw networkFailure(`cannot connect to ${this.#options.origin}`, error);
    }
  }
}
