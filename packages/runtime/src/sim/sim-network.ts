import type { Logger } from "../logger.ts";
import type {
  HttpClient,
  HttpClientOptions,
  HttpServer,
  HttpServerOptions,
  Network,
  TcpConnection,
  TcpListener,
  UdpServer,
  UdpSocket,
} from "../network.ts";
import type { StreamServer, StreamServerOptions } from "../stream-server.ts";
import { never } from "./boot.ts";
import { dial } from "./dialing.ts";
import type { NodeContext } from "./fabric.ts";
import { SimHttpClient } from "./http-client.ts";
import { serveSimHttp } from "./http-server.ts";
import { serveSimStreams } from "./streams.ts";
import { SimTcpConnection, listenSimTcp } from "./tcp.ts";
import { bindSimUdp, serveSimUdp } from "./udp.ts";

export class SimNetwork implements Network {
  readonly #context: NodeContext;
  readonly #log: Logger;

  constructor(context: NodeContext, log: Logger) {
    this.#context = context;
    this.#log = log;
  }

  async serveUdp(options: Parameters<Network["serveUdp"]>[0]): Promise<UdpServer> {
    if (!this.#context.boot.alive) return never();
    return serveSimUdp(this.#context, options);
  }

  async bindUdp(options: Parameters<Network["bindUdp"]>[0]): Promise<UdpSocket> {
    if (!this.#context.boot.alive) return never();
    return bindSimUdp(this.#context, options, options.onDatagram);
  }

  async listenTcp(options: Parameters<Network["listenTcp"]>[0]): Promise<TcpListener> {
    if (!this.#context.boot.alive) return never();
    return listenSimTcp(this.#context.host, options, options.onConnection);
  }

  async serveStreams(options: StreamServerOptions): Promise<StreamServer> {
    if (!this.#context.boot.alive) return never();
    return serveSimStreams(this.#context.host, options);
  }

  async connectTcp(options: Parameters<Network["connectTcp"]>[0]): Promise<TcpConnection> {
    const timeoutMs = this.#context.fabric.tcp.connectTimeoutMs;
    return new SimTcpConnection(await dial({ ...this.#context, ...options, timeoutMs }));
  }

  /** TLS options are ignored, as everywhere in the simulator. */
  async connectTls({
    tls: _tls,
    preface,
    ...options
  }: Parameters<Network["connectTls"]>[0]): Promise<TcpConnection> {
    const connection = await this.connectTcp(options);
    if (preface !== undefined) await connection.write(preface(connection.local));
    return connection;
  }

  async serveHttp(options: HttpServerOptions): Promise<HttpServer> {
    if (!this.#context.boot.alive) return never();
    return serveSimHttp(this.#context, options, this.#log);
  }

  httpClient(options: HttpClientOptions): HttpClient {
    return new SimHttpClient(this.#context, options);
  }
}
