import {
  formatEndpoint,
  NetworkError,
  type Endpoint,
  type Network,
  type TcpConnection,
} from "@meridian/runtime";

/** Blocks a process's outgoing UDP and TCP to some endpoints. A link is cut by blocking it at both ends. */
export class LinkFilter {
  #blocked: ReadonlySet<string> = new Set();
  readonly #connections = new Set<TcpConnection>();

  /** Replaces the blocked endpoints, and aborts the open connections to them. */
  block(endpoints: readonly Endpoint[]): void {
    this.#blocked = new Set(endpoints.map(formatEndpoint));
    for (const connection of this.#connections) if (this.#isBlocked(connection.remote)) connection.destroy();
  }

  /** Returns the network with this filter applied. */
  apply(network: Network): Network {
    return {
      ...network,
      bindUdp: async (options) => {
        const socket = await network.bindUdp(options);
        return {
          local: socket.local,
          send: (datagram, to) => (this.#isBlocked(to) ? undefined : socket.send(datagram, to)),
          [Symbol.asyncDispose]: () => socket[Symbol.asyncDispose](),
        };
      },
      connectTcp: async (options) => {
        const connection = await network.connectTcp(options);
        // Checked afterwards, to cover a link that is cut during the handshake.
        if (!this.#isBlocked(options.to)) return this.#tracked(connection);
        connection.destroy();
        throw new NetworkError("Unreachable", `the link to ${formatEndpoint(options.to)} is cut`);
      },
    };
  }

  #isBlocked(endpoint: Endpoint): boolean {
    return this.#blocked.size > 0 && this.#blocked.has(formatEndpoint(endpoint));
  }

  #tracked(connection: TcpConnection): TcpConnection {
    const { local, remote, received } = connection;
    this.#connections.add(connection);
    return {
      local,
      remote,
      received,
      write: (bytes) => connection.write(bytes),
      end: () => connection.end(),
      destroy: () => {
        this.#connections.delete(connection);
        connection.destroy();
      },
      [Symbol.asyncDispose]: () => {
        this.#connections.delete(connection);
        return connection[Symbol.asyncDispose]();
      },
    };
  }
}
