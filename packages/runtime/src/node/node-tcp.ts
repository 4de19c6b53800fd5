import { type Socket, connect, createServer } from "node:net";
import { connect as connectTls, TLSSocket, type ConnectionOptions } from "node:tls";

import type { Logger } from "../logger.ts";
import { formatEndpoint, type Endpoint } from "../endpoint.ts";
import type { TlsClientOptions } from "../tls-options.ts";
import { NetworkError, type Network, type TcpConnection, type TcpListener } from "../network.ts";
import { listenOn, tcpOptions } from "./listening.ts";
import { networkFailure } from "./network-failure.ts";
import { copyBytes, plainBytes } from "./bytes.ts";
import { tlsClientOptions } from "./tls-client-options.ts";

/** Limit on the bytes buffered ahead of the reader. */
const readAheadBytes = 64 * 1024;

export async function listenNodeTcp(
  { address, port, onConnection }: Parameters<Network["listenTcp"]>[0],
  log: Logger,
): Promise<TcpListener> {
  const open = new Set<Socket>();
  const server = createServer({ ...tcpOptions, highWaterMark: readAheadBytes });
  server.on("connection", (socket) => {
    open.add(socket);
    socket.once("close", () => open.delete(socket));
    onConnection(new NodeTcpConnection(socket));
  });
  const local = await listenOn(server, { address, port }, { attempt: "listen for TCP", log });
  return {
    local,
    [Symbol.asyncDispose]: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        for (const socket of open) socket.resetAndDestroy();
      }),
  };
}

export async function connectNodeTcp(options: ConnectOptions): Promise<TcpConnection> {
  const { to, from, tls, preface, signal } = options;
  signal?.throwIfAborted();
  const tcp = { ...tcpOptions, host: to.address, port: to.port, localAddress: from };
  if (tls === undefined) return new NodeTcpConnection(await connected(connect(tcp), options));
  const secure = { ...tcp, ...tlsOptions(to, tls) };
  if (preface === undefined) return new NodeTcpConnection(await connected(connectTls(secure), options));
  const socket = await connected(connect(tcp), { to, from, signal });
  socket.write(preface({ address: socket.localAddress ?? "", port: socket.localPort ?? 0 }));
  return new NodeTcpConnection(await connected(connectTls({ ...secure, socket }), options));
}

type ConnectOptions = Parameters<Network["connectTcp"]>[0] & Partial<Parameters<Network["connectTls"]>[0]>;

function connected(socket: Socket, { to, from, tls, signal }: ConnectOptions): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => {
      socket.destroy();
      reject(signal?.reason);
    };
    const onError = (error: Error): void => {
      signal?.removeEventListener("abort", onAbort);
      const source = from === undefined ? "" : ` from ${from}`;
      reject(
        networkFailure(
          `cannot connect to ${tls === undefined ? "TCP" : "TLS"} ${formatEndpoint(to)}${source}`,
          error,
        ),
      );
    };
    signal?.addEventListener("abort", onAbort, { once: true });
    socket.once("error", onError);
    socket.once(tls === undefined ? "connect" : "secureConnect", () => {
      signal?.removeEventListener("abort", onAbort);
      socket.removeListener("error", onError);
      resolve(socket);
    });
  });
}

function tlsOptions(to: Endpoint, { protocols, ...tls }: TlsClientOptions): ConnectionOptions {
  return {
    ...tlsClientOptions(to.address, tls),
    ...(protocols === undefined ? {} : { ALPNProtocols: [...protocols] }),
  };
}

class NodeTcpConnection implements TcpConnection {
  readonly local: Endpoint;
  readonly remote: Endpoint;
  readonly received: AsyncIterable<Uint8Array>;
  readonly #socket: Socket;
  #failure: NetworkError | undefined;
  #ended: Promise<void> | undefined;
  #destroyed = false;

  constructor(socket: Socket) {
    this.#socket = socket;
    this.local = { address: socket.localAddress ?? "", port: socket.localPort ?? 0 };
    this.remote = { address: socket.remoteAddress ?? "", port: socket.remotePort ?? 0 };
    this.received = { [Symbol.asyncIterator]: () => this.#read() };
    socket.on("error", (error) => {
      this.#failure ??= networkFailure(this.#attempt("use"), error);
    });
  }

  async write(bytes: Uint8Array): Promise<void> {
    this.#throwIfUnusable();
    if (this.#ended !== undefined) {
      throw new NetworkError("Closed", `${this.#attempt("write to")}: write after end`);
    }
    // Copy, because the caller may reuse the buffer as soon as the write is accepted.
    if (this.#socket.write(copyBytes(bytes))) return;
    await this.#drained();
  }

  async end(): Promise<void> {
    this.#throwIfUnusable();
    this.#ended ??= new Promise((resolve, reject) => {
      this.#socket.end(() => resolve());
      this.#socket.once("close", () => reject(this.#broken()));
    });
    return this.#ended;
  }

  destroy(): void {
    this.#destroyed = true;
    // Only a plain TCP socket can be reset. Destroying a TLS socket is just as abrupt.
    if (this.#socket instanceof TLSSocket) this.#socket.destroy();
    else this.#socket.resetAndDestroy();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#socket.closed) return;
    const closed = new Promise<void>((resolve) => this.#socket.once("close", () => resolve()));
    if (this.#socket.readableEnded && this.#socket.writableFinished) this.#socket.destroy();
    else this.destroy();
    await closed;
  }

  async *#read(): AsyncGenerator<Uint8Array, void, undefined> {
    try {
      // The socket must outlive the iterator, because the caller may stop reading and keep writing.
      const chunks = this.#socket.iterator({ destroyOnReturn: false }) as AsyncIterable<Uint8Array>;
      for await (const chunk of chunks) yield plainBytes(chunk);
    } catch (error) {
      throw this.#destroyed
        ? this.#broken()
        : (this.#failure ?? networkFailure(this.#attempt("read from"), error));
    }
  }

  async #drained(): Promise<void> {
    const socket = this.#socket;
    await new Promise<void>((resolve, reject) => {
      const onDrain = (): void => {
        socket.removeListener("close", onClose);
        resolve();
      };
      const onClose = (): void => {
        socket.removeListener("drain", onDrain);
        reject(this.#broken());
      };
      socket.once("drain", onDrain);
      socket.once("close", onClose);
    });
  }

  #throwIfUnusable(): void {
    if (this.#failure !== undefined || this.#socket.destroyed) throw this.#broken();
  }

  #broken(): NetworkError {
    if (this.#destroyed) {
      return new NetworkError("Closed", `${this.#attempt("use")}: it was closed locally`);
    }
    return this.#failure ?? new NetworkError("Broken", `${this.#attempt("use")}: connection lost`);
  }

  #attempt(verb: string): string {
    return `cannot ${verb} the connection between ${formatEndpoint(this.local)} and ${formatEndpoint(this.remote)}`;
  }
}
