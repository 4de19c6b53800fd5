import type { Socket } from "node:net";
import type { Endpoint } from "../endpoint.ts";
import type { Logger } from "../logger.ts";

interface Connection {
  readonly socket: Socket;
  /** The close callback of each exchange in flight. */
  readonly exchanges: Set<() => void>;
  bufferedBytes: number;
}

/**
 * Limits the connections of an HTTP server. At the limit, a new connection evicts the one that has been idle longest,
 * or is refused if all are busy. If their buffers exceed the limit, the connection that holds the most is closed.
 */
export class HttpConnections {
  readonly #max: number;
  /**
   * Least recently used first. Keyed by remote address and port, because with TLS a request's socket is not the accepted
   * socket object.
   */
  readonly #connections = new Map<string, Connection>();
  readonly #bufferedBytesMax: number;
  readonly #log: Logger;
  #bufferedBytes = 0;

  constructor(max: number, bufferedBytesMax: number, log: Logger) {
    this.#max = max;
    this.#bufferedBytesMax = bufferedBytesMax;
    this.#log = log;
  }

  add(socket: Socket): void {
    if (this.#connections.size >= this.#max && !this.#evictIdle()) {
      socket.destroy();
      return;
    }
    const key = keyOf(remoteOf(socket));
    const connection = { socket, exchanges: new Set<() => void>(), bufferedBytes: 0 };
    this.#connections.set(key, connection);
    socket.once("close", () => {
      this.#addBytes(connection, -connection.bufferedBytes);
      // Node does not close the responses of pipelined HTTP/1.1 requests that are still queued.
      for (const onClose of connection.exchanges) onClose();
      // A new connection may have reused the address and port.
      if (this.#connections.get(key) === connection) this.#connections.delete(key);
    });
  }

  /** The number of exchanges in flight on a connection. */
  exchangesOn(client: Endpoint): number {
    return this.#connections.get(keyOf(client))?.exchanges.size ?? 0;
  }

  /** Registers an exchange, whose `onClose` is called if the connection closes. Call the returned function when it ends. */
  use(client: Endpoint, onClose: () => void): () => void {
    const key = keyOf(client);
    const connection = this.#connections.get(key);
    if (connection === undefined) return () => {};
    connection.exchanges.add(onClose);
    return () => {
      connection.exchanges.delete(onClose);
      if (this.#connections.get(key) !== connection) return;
      this.#connections.delete(key);
      this.#connections.set(key, connection);
    };
  }

  /** Returns a function that adds to the buffered bytes of a connection. A negative number releases them. */
  bufferCounter(client: Endpoint): (bytes: number) => void {
    const connection = this.#connections.get(keyOf(client));
    return (bytes) => {
      if (connection === undefined || connection.socket.destroyed) return;
      this.#addBytes(connection, bytes);
      if (this.#bufferedBytes <= this.#bufferedBytesMax) return;
      let largest = connection;
      for (const each of this.#connections.values())
        if (each.bufferedBytes > largest.bufferedBytes) largest = each;
      this.#log.warn("http buffers are full; closing the connection that holds the most", {
        client: remoteOf(largest.socket).address,
        limitBytes: this.#bufferedBytesMax,
      });
      this.#addBytes(largest, -largest.bufferedBytes);
      largest.socket.destroy();
    };
  }

  destroyAll(): void {
    for (const { socket } of this.#connections.values()) socket.destroy();
  }

  #addBytes(connection: Connection, bytes: number): void {
    connection.bufferedBytes += bytes;
    this.#bufferedBytes += bytes;
  }

  #evictIdle(): boolean {
    for (const [key, { socket, exchanges }] of this.#connections) {
      if (exchanges.size > 0) continue;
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
