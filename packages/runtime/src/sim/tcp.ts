import { formatEndpoint, type Endpoint } from "../endpoint.ts";
import { NetworkError, type NetworkErrorCode, type TcpConnection, type TcpListener } from "../network.ts";
import type { ConnectionEnd, ConnectionSink, Host } from "./host.ts";
import type { WireMessage } from "./wire-message.ts";

/** How many bytes may be in flight or unread before `write` blocks. */
const windowBytes = 256 * 1024;

export function listenSimTcp(
  host: Host,
  requested: Endpoint,
  onConnection: (connection: SimTcpConnection) => void,
): TcpListener & { stop(): void } {
  const open = new Set<SimTcpConnection>();
  const sink: ConnectionSink = host.connectionPorts.bind(requested, (local) => ({
    local,
    accept(end) {
      const connection = new SimTcpConnection(end, () => open.delete(connection));
      open.add(connection);
      onConnection(connection);
    },
  }));
  return {
    local: sink.local,
    stop: () => host.connectionPorts.release(sink),
    [Symbol.asyncDispose]: async () => {
      host.connectionPorts.release(sink);
      for (const connection of open) connection.destroy();
    },
  };
}

type Data = WireMessage & { readonly kind: "bytes"; readonly bytes: Uint8Array };
type Credit = WireMessage & { readonly kind: "credit"; readonly byteCount: number };

/** One side of a simulated TCP connection, with flow control. */
export class SimTcpConnection implements TcpConnection {
  readonly local: Endpoint;
  readonly remote: Endpoint;
  readonly received: AsyncIterable<Uint8Array>;
  /** Resolves when both sides have closed, or the connection breaks. */
  readonly closed: Promise<void>;
  readonly #end: ConnectionEnd;
  readonly #onClosed: () => void;
  readonly #inbox: Uint8Array[] = [];
  #uncreditedBytes = 0;
  #outstandingBytes = 0;
  #failure: NetworkError | undefined;
  #sentFin = false;
  #receivedFin = false;
  #waiters: (() => void)[] = [];

  constructor(end: ConnectionEnd, onClosed: () => void = () => {}) {
    this.#end = end;
    const { promise, resolve: settle } = Promise.withResolvers<void>();
    this.closed = promise;
    this.#onClosed = () => {
      settle();
      onClosed();
    };
    this.local = end.local;
    this.remote = end.remote;
    this.received = { [Symbol.asyncIterator]: () => this.#read() };
    end.reader = { receive: (message) => this.#receive(message), broken: (error) => this.#fail(error) };
  }

  async write(bytes: Uint8Array): Promise<void> {
    if (this.#sentFin) throw this.#error("Closed", "write after end");
    while (this.#failure === undefined && this.#outstandingBytes >= windowBytes) await this.#change();
    this.#throwIfFailed();
    if (bytes.length === 0) return;
    this.#outstandingBytes += bytes.length;
    const message: Data = { kind: "bytes", bytes: new Uint8Array(bytes) };
    this.#end.send(message);
  }

  async end(): Promise<void> {
    this.#throwIfFailed();
    if (this.#sentFin) return;
    this.#sentFin = true;
    this.#end.send({ kind: "fin" });
    this.#closeWhenBothEnded();
  }

  destroy(): void {
    if (this.#failure !== undefined) return;
    this.#end.reset("connection reset by peer");
    this.#fail(this.#error("Closed", "closed locally"));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (!(this.#sentFin && this.#receivedFin)) this.destroy();
  }

  async *#read(): AsyncGenerator<Uint8Array, void, undefined> {
    for (;;) {
      const bytes = this.#inbox.shift();
      if (bytes !== undefined) {
        this.#uncreditedBytes += bytes.length;
        if (this.#uncreditedBytes >= windowBytes / 2) this.#giveCredit();
        yield bytes;
      } else if (this.#receivedFin) {
        return;
      } else {
        this.#throwIfFailed();
        await this.#change();
      }
    }
  }

  #giveCredit(): void {
    const credit: Credit = { kind: "credit", byteCount: this.#uncreditedBytes };
    this.#uncreditedBytes = 0;
    this.#end.send(credit);
  }

  #receive(message: WireMessage): void {
    if (isData(message)) this.#inbox.push(message.bytes);
    else if (isCredit(message)) this.#outstandingBytes -= message.byteCount;
    else if (message.kind === "fin") this.#receivedFin = true;
    this.#closeWhenBothEnded();
    this.#wake();
  }

  #closeWhenBothEnded(): void {
    if (!this.#sentFin || !this.#receivedFin) return;
    this.#end.close();
    this.#onClosed();
  }

  #fail(error: NetworkError): void {
    this.#failure ??= error;
    if (error.code === "Closed" || !this.#receivedFin) this.#inbox.length = 0;
    this.#onClosed();
    this.#wake();
  }

  #throwIfFailed(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }

  #error(code: NetworkErrorCode, reason: string): NetworkError {
    const between = `${formatEndpoint(this.local)} and ${formatEndpoint(this.remote)}`;
    return new NetworkError(code, `the connection between ${between} is closed (${reason})`);
  }

  #change(): Promise<void> {
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  #wake(): void {
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const wake of waiters) wake();
  }
}

function isData(message: WireMessage): message is Data {
  return message.kind === "bytes";
}

function isCredit(message: WireMessage): message is Credit {
  return message.kind === "credit";
}
