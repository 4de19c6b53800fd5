import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Server, type Socket } from "node:net";

interface Pair {
  readonly near: Socket;
  readonly far: Socket;
}

/** A TCP proxy on loopback that injects network faults. */
export class TcpProxy implements AsyncDisposable {
  readonly port: number;
  readonly #server: Server;
  readonly #pairs = new Set<Pair>();
  #accepted = 0;
  #toNewConnections: "carry" | "swallow" | "refuse" = "carry";

  private constructor(server: Server, targetPort: number) {
    this.#server = server;
    this.port = (server.address() as AddressInfo).port;
    server.on("connection", (near: Socket) => this.#join(near, targetPort));
  }

  static async start(targetPort: number): Promise<TcpProxy> {
    const server = createServer();
    server.listen(0, "127.0.0.1");
    await once(server, "listening");
    return new TcpProxy(server, targetPort);
  }

  /** The number of connections accepted so far. */
  get accepted(): number {
    return this.#accepted;
  }

  /** Breaks all connections. */
  cut(): void {
    for (const { near, far } of this.#pairs) {
      near.destroy();
      far.destroy();
    }
  }

  /** Resets all connections (RST), like a middlebox that has lost its state. */
  reset(): void {
    for (const { near, far } of this.#pairs) {
      near.resetAndDestroy();
      far.destroy();
    }
  }

  /** Breaks all connections, and every new one immediately, until `restore`. */
  refuse(): void {
    this.#toNewConnections = "refuse";
    this.cut();
  }

  /** Discards all traffic until `restore`. New connections are accepted but get no response. */
  blackHole(): void {
    this.#toNewConnections = "swallow";
    this.stall();
  }

  /** Forwards new connections again. Black-holed connections stay black-holed. */
  restore(): void {
    this.#toNewConnections = "carry";
  }

  /** Stops forwarding on the open connections without closing them. */
  stall(): void {
    for (const pair of this.#pairs) swallow(pair);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    this.cut();
    await closed;
  }

  #join(near: Socket, targetPort: number): void {
    this.#accepted++;
    if (this.#toNewConnections === "refuse") {
      near.destroy();
      return;
    }
    const far = connect(targetPort, "127.0.0.1");
    const pair = { near, far };
    this.#pairs.add(pair);
    const end = (): void => {
      near.destroy();
      far.destroy();
      this.#pairs.delete(pair);
    };
    for (const socket of [near, far]) {
      socket.setNoDelay(true);
      socket.on("error", end);
      socket.on("close", end);
    }
    near.pipe(far);
    far.pipe(near);
    if (this.#toNewConnections === "swallow") swallow(pair);
  }
}

/** Reads and discards data, so that the sender does not even see a full TCP window. */
function swallow({ near, far }: Pair): void {
  near.unpipe();
  far.unpipe();
  near.resume();
  far.resume();
}
