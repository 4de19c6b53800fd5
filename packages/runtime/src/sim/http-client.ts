import type { HttpClient, HttpClientOptions, HttpClientRequest, HttpClientResponse } from "../network.ts";
import { NetworkError } from "../network.ts";
import { never, type Boot } from "./boot.ts";
import { dial } from "./dialing.ts";
import type { NodeContext } from "./fabric.ts";
import type { ConnectionEnd } from "./host.ts";
import { lowerCased, type ClientFrame, type ServerFrame } from "./http-frames.ts";
import { ClientStream } from "./http-client-stream.ts";

const connectTimeoutMs = 10_000;
const triesMax = 3;
/** Safe methods, whose requests may be retried. */
const safeMethods: ReadonlySet<string> = new Set(["GET", "HEAD", "OPTIONS"]);

/** An HTTP client for one origin. It uses one connection at a time, with the same PING timing as the Node client. */
export class SimHttpClient implements HttpClient {
  readonly #context: NodeContext;
  readonly #address: string;
  readonly #port: number;
  readonly #proxied: boolean;
  #session: Promise<ClientSession> | undefined;
  #closed = false;

  constructor(context: NodeContext, options: HttpClientOptions) {
    this.#context = context;
    this.#proxied = options.proxyUrl !== undefined;
    const url = new URL(options.origin);
    const host = url.hostname.replace(/^\[|\]$/g, "");
    this.#address = host === "localhost" ? "127.0.0.1" : host;
    this.#port = Number(url.port) || (url.protocol === "https:" ? 443 : 80);
  }

  async request(request: HttpClientRequest): Promise<HttpClientResponse> {
    request.signal?.throwIfAborted();
    if (!this.#context.boot.alive) return never();
    if (this.#proxied)
      throw new NetworkError("Unreachable", "the simulated network does not support proxies");
    for (let tries = 1; ; tries++) {
      if (this.#closed) throw closedError(this.#address);
      const session = await withSignal(this.#context.boot, this.#openSession(), request.signal);
      const response = await session.exchange(request);
      if (response !== "declined") return response;
      if (tries === triesMax) {
        throw new NetworkError("Closed", `the server at ${this.#address} is shutting down; retry later`);
      }
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed = true;
    const session = await this.#session?.catch(() => undefined);
    session?.destroy(closedError(this.#address));
  }

  async #openSession(): Promise<ClientSession> {
    const current = this.#session;
    if (current !== undefined) {
      const session = await current.catch(() => undefined);
      if (session?.usable === true) return session;
      if (this.#session !== current) return this.#openSession();
    }
    const to = { address: this.#address, port: this.#port };
    const opened = dial({ ...this.#context, to, timeoutMs: connectTimeoutMs }).then(
      (end) => new ClientSession(this.#context.boot, end),
    );
    this.#session = opened;
    return opened;
  }
}

/** One connection of a client and the exchanges on it. */
class ClientSession {
  readonly #boot: Boot;
  readonly #end: ConnectionEnd;
  readonly #streams = new Map<number, ClientStream>();
  #nextId = 1;
  #draining = false;
  #answered = false;

  constructor(boot: Boot, end: ConnectionEnd) {
    this.#boot = boot;
    this.#end = end;
    end.keepalive = { idleMs: 15_000, answerMs: 10_000 };
    end.reader = {
      receive: (message) => this.#receive(message as ServerFrame),
      broken: (error) => this.#fail(error),
    };
  }

  get usable(): boolean {
    return this.#end.open && !this.#draining;
  }

  /** Sends a request. Returns `declined` if it may be retried on another connection. */
  async exchange(request: HttpClientRequest): Promise<HttpClientResponse | "declined"> {
    const stale = this.#answered;
    try {
      const response = await this.#start(request);
      this.#answered = true;
      return response;
    } catch (error) {
      // If a reused connection breaks on the next request, assume that it was closed before the request arrived.
      if (
        stale &&
        error instanceof NetworkError &&
        error.code === "Broken" &&
        safeMethods.has(request.method)
      ) {
        return "declined";
      }
      throw error;
    }
  }

  async #start(request: HttpClientRequest): Promise<HttpClientResponse | "declined"> {
    if (!this.#boot.alive) return never();
    if (!this.usable) return "declined";
    const id = this.#nextId++;
    const stream = new ClientStream(this.#boot, {
      signal: request.signal,
      cancel: () => this.#cancel(id),
      credit: (byteCount) => this.#send({ kind: "credit", stream: id, byteCount }),
    });
    this.#streams.set(id, stream);
    this.#send({
      kind: "request",
      stream: id,
      method: request.method,
      target: request.target,
      headers: lowerCased(request.headers ?? {}),
      bytes: new Uint8Array(request.body ?? []),
    });
    return stream.response;
  }

  destroy(error: NetworkError): void {
    this.#end.reset("the client was closed");
    this.#fail(error);
  }

  #receive(frame: ServerFrame): void {
    if (frame.kind === "goaway") this.#draining = true;
    else {
      const stream = this.#streams.get(frame.stream);
      if (stream === undefined) return;
      stream.receive(frame);
      if (stream.ended) this.#streams.delete(frame.stream);
    }
    this.#closeWhenDrained();
  }

  #cancel(id: number): void {
    if (!this.#streams.delete(id)) return;
    this.#send({ kind: "cancel", stream: id });
    this.#closeWhenDrained();
  }

  #closeWhenDrained(): void {
    if (this.#draining && this.#streams.size === 0) this.#end.close();
  }

  #fail(error: NetworkError): void {
    const streams = [...this.#streams.values()];
    this.#streams.clear();
    for (const stream of streams) stream.fail(error);
  }

  #send(frame: ClientFrame): void {
    this.#end.send(frame);
  }
}

function closedError(address: string): NetworkError {
  return new NetworkError("Closed", `the HTTP client for ${address} is closed; create a new one`);
}

/** Like `whileWaiting`, but also removes the abort listener if the node crashes. */
function withSignal<T>(boot: Boot, promise: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return promise;
  return new Promise<T>((resolve, reject) => {
    const onAbort = (): void => {
      forget();
      reject(signal.reason);
    };
    const stopListening = (): void => signal.removeEventListener("abort", onAbort);
    const forget = boot.onEnd(stopListening);
    signal.addEventListener("abort", onAbort, { once: true });
    promise.then(resolve, reject).finally(() => {
      stopListening();
      forget();
    });
  });
}
