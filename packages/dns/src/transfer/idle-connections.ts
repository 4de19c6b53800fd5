import type { Clock, TcpConnection } from "@meridian/runtime";

/** How long a connection stays open after a zone transfer. */
export interface TransferKeepAlive {
  readonly idleMs: number;
  /** Also keeps the connection if the server has no newer serial. Default false. */
  readonly isKeptIfCurrent?: boolean | undefined;
  /** Closes the idle connection. */
  readonly signal: AbortSignal;
}

/** A connection whose input several transfers can read, one after another. Leaving a `for await` loop does not close it. */
export class TransferConnection implements AsyncIterable<Uint8Array> {
  readonly tcp: TcpConnection;
  readonly #chunks: AsyncIterator<Uint8Array>;
  #peeked: Promise<IteratorResult<Uint8Array>> | undefined;

  constructor(tcp: TcpConnection) {
    this.tcp = tcp;
    this.#chunks = tcp.received[Symbol.asyncIterator]();
  }

  /** Waits for the next chunk or the end, without consuming it. */
  peek(): Promise<IteratorResult<Uint8Array>> {
    return (this.#peeked ??= this.#chunks.next());
  }

  [Symbol.asyncIterator](): AsyncIterator<Uint8Array> {
    return { next: () => this.peek().finally(() => (this.#peeked = undefined)) };
  }
}

/** Keeps connections open between transfers (RFC 7766 §6.2.1), at most one for each key. */
export class IdleConnections {
  readonly #clock: Clock;
  readonly #idle = new Map<
    string,
    { readonly connection: TransferConnection; readonly cancel: () => void }
  >();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Removes and returns the connection for a key. The caller must close it or put it back. */
  take(key: string): TransferConnection | undefined {
    const entry = this.#idle.get(key);
    this.#idle.delete(key);
    entry?.cancel();
    return entry?.connection;
  }

  put(key: string, connection: TransferConnection, { idleMs, signal }: TransferKeepAlive): void {
    this.#close(key);
    const close = (): void => {
      if (this.#idle.get(key) === entry) this.#close(key);
    };
    const cancelTimer = this.#clock.after(idleMs, close);
    const cancel = (): void => {
      cancelTimer();
      signal.removeEventListener("abort", close);
    };
    const entry = { connection, cancel };
    this.#idle.set(key, entry);
    signal.addEventListener("abort", close);
    if (signal.aborted) close();
    // No request is pending, so any input means that the server has closed the connection or is faulty.
    else connection.peek().then(close, close);
  }

  #close(key: string): void {
    void this.take(key)?.tcp[Symbol.asyncDispose]();
  }
}
