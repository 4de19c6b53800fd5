import type { Socket } from "node:net";
import type { Endpoint } from "../endpoint.ts";
import type { Logger } from "../logger.ts";
import type { HttpServerOptions } from "../network.ts";

type Limits = Required<
  Pick<HttpServerOptions, "connectionsMax" | "busyConnectionsMax" | "bufferedBytesMax" | "hasMemory">
>;

/** The approximate memory of an idle TLS connection. */
const connectionBytes = 64 * 1024;
const memoryCheckBytes = 2 ** 20;
/** A load below this is served even if memory is low, because closing connections would free little. */
const lightLoadBytes = 3 * 2 ** 20;

interface Connection {
  readonly socket: Socket;
  /** The close callback of each exchange in flight. */
  readonly exchanges: Set<() => void>;
  /** The exchanges whose handler was called. Without any, the connection is idle, even if a request is arriving. */
  readonly handled: Set<() => void>;
  bufferedBytes: number;
}

/** Limits the connections of an HTTP server and their buffers, as described in `HttpServerOptions`. */
export class HttpConnections {
  readonly #limits: Limits;
  /**
   * Least recently used first. Keyed by remote address and port, because with TLS a request's socket is not the accepted
   * socket object.
   */
  readonly #connections = new Map<string, Connection>();
  readonly #log: Logger;
  #bufferedBytes = 0;
  #uncheckedBytes = 0;

  constructor(limits: Limits, log: Logger) {
    this.#limits = limits;
    this.#log = log;
  }

  add(socket: Socket): void {
    this.checkMemory(connectionBytes);
    if (this.#connections.size >= this.#limits.connectionsMax && !this.#evictIdle()) {
      socket.destroy();
      return;
    }
    const key = keyOf(remoteOf(socket));
    const connection: Connection = { socket, exchanges: new Set(), handled: new Set(), bufferedBytes: 0 };
    this.#connections.set(key, connection);
    socket.once("close", () => {
      this.#addBytes(connection, -connection.bufferedBytes);
      // Node does not close the responses of pipelined HTTP/1.1 requests that are still queued.
      for (const onClose of connection.exchanges) onClose();
      // A new connection may have reused the address and port.
      if (this.#connections.get(key) === connection) this.#connections.delete(key);
    });
  }

  /** Node still delivers the requests that it had read when a connection was closed. */
  isClosed(client: Endpoint): boolean {
    return this.#connections.get(keyOf(client))?.socket.destroyed === true;
  }

  /** The number of exchanges in flight on a connection. */
  exchangesOn(client: Endpoint): number {
    return this.#connections.get(keyOf(client))?.exchanges.size ?? 0;
  }

  /** Registers an exchange, whose `onClose` is called if the connection closes. Call the returned function when it ends. */
  use(client: Endpoint, onClose: () => void): () => void {
    const connection = this.#connections.get(keyOf(client));
    if (connection === undefined) return () => {};
    connection.exchanges.add(onClose);
    this.touch(client);
    return () => {
      connection.exchanges.delete(onClose);
      connection.handled.delete(onClose);
      this.touch(client);
    };
  }

  /** Marks a connection as busy until the exchange ends, and enforces `busyConnectionsMax`. */
  markBusy(client: Endpoint, onClose: () => void): void {
    this.#connections.get(keyOf(client))?.handled.add(onClose);
    this.touch(client);
    this.#limitBusy();
  }

  /** Records progress on a connection, which makes it the last to be evicted. */
  touch(client: Endpoint): void {
    const key = keyOf(client);
    const connection = this.#connections.get(key);
    if (connection === undefined) return;
    this.#connections.delete(key);
    this.#connections.set(key, connection);
  }

  /** Returns a function that adds to the buffered bytes of a connection. A negative number releases them. */
  bufferCounter(client: Endpoint): (bytes: number) => void {
    const connection = this.#connections.get(keyOf(client));
    return (bytes) => {
      if (connection === undefined || connection.socket.destroyed) return;
      this.#addBytes(connection, bytes);
      if (bytes > 0) {
        // An upload is progress too.
        this.touch(client);
        this.checkMemory(bytes);
      }
      if (this.#bufferedBytes <= this.#limits.bufferedBytesMax) return;
      let largest = connection;
      for (const each of this.#connections.values())
        if (each.bufferedBytes > largest.bufferedBytes) largest = each;
      this.#log.warn("http buffers are full; closing the connection that holds the most", {
        client: remoteOf(largest.socket).address,
        limitBytes: this.#limits.bufferedBytesMax,
      });
      this.#close(largest);
    };
  }

  /** Counts an allocation, and enforces `hasMemory` after each MiB. */
  checkMemory(allocatedBytes: number): void {
    this.#uncheckedBytes += allocatedBytes;
    if (this.#uncheckedBytes < memoryCheckBytes) return;
    this.#uncheckedBytes = 0;
    if (this.#limits.hasMemory?.() !== false) return;
    const open = [...this.#connections.values()].filter(({ socket }) => !socket.destroyed);
    if (open.length === 0) return;
    // A closed connection keeps its memory until its "close" event.
    const isSettled = open.length === this.#connections.size;
    if (isSettled && open.length * connectionBytes + this.#bufferedBytes < lightLoadBytes) return;
    const closing = open
      .toSorted((a, b) => b.bufferedBytes - a.bufferedBytes)
      .slice(0, Math.ceil(open.length / 2));
    this.#log.warn("memory is low; closing http connections", { count: closing.length });
    for (const connection of closing) this.#close(connection);
  }

  destroyAll(): void {
    for (const { socket } of this.#connections.values()) socket.destroy();
  }

  #addBytes(connection: Connection, bytes: number): void {
    connection.bufferedBytes += bytes;
    this.#bufferedBytes += bytes;
  }

  #close(connection: Connection): void {
    this.#addBytes(connection, -connection.bufferedBytes);
    connection.socket.destroy();
  }

  #limitBusy(): void {
    const { busyConnectionsMax } = this.#limits;
    if (this.#connections.size <= busyConnectionsMax) return;
    const busy = [...this.#connections].filter(([, { handled }]) => handled.size > 0);
    for (const [key, { socket }] of busy.slice(0, Math.max(0, busy.length - busyConnectionsMax))) {
      this.#connections.delete(key);
      // A reset also frees the unsent data in the kernel, but fails during a shutdown of the socket.
      if (socket.writable) socket.resetAndDestroy();
      else socket.destroy();
    }
  }

  #evictIdle(): boolean {
    for (const [key, { socket, handled }] of this.#connections) {
      if (handled.size > 0) continue;
      this.#connections.delete(key);
      socket.destroy();
      return true;
    }
    return false;
  }
}

export function remoteOf({ remoteAddress = "", remotePort = 0 }: Socket): Endpoint {
  return { address: remoteAddress, port: remotePort };
}

function keyOf({ address, port }: Endpoint): string {
  return `${address} ${port}`;
}
