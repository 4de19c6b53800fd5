import { NetworkError, whileWaiting } from "@meridian/runtime";
import type {
  Clock,
  HttpClient,
  HttpClientRequest,
  HttpClientResponse,
  Random,
  Runtime,
} from "@meridian/runtime";
import { isWatch, statusOfRefusal } from "./fault.ts";
import type { CutKind, EventFault, Refusal, RequestFault } from "./fault.ts";
import type { FaultObserver } from "./fault-observer.ts";
import { FaultyExchange, type Piece } from "./faulty-exchange.ts";
import { gate } from "./gate.ts";
import { LineSplitter } from "./line-splitter.ts";
import { randomChunks } from "./random-chunks.ts";
import { changedBookmark, lineKind } from "./watch-line.ts";
import { WatchHistory } from "./watch-history.ts";
import { withHttpClient } from "./with-http-client.ts";

interface WaitingFault {
  readonly fault: RequestFault;
  readonly meant: (request: HttpClientRequest) => boolean;
}

/** Selects the requests that a fault applies to. */
export interface FaultTarget {
  /** The number of consecutive matching requests. Default 1. */
  readonly times?: number;
  /** Default: all requests. */
  readonly only?: (request: HttpClientRequest) => boolean;
}

/**
 * A fault-injecting proxy between clients and their API server, transparent to both.
 *
 * Response bodies are split into chunks at random offsets unless `chunks` is `"whole"`.
 *
 * ```ts
 * const box = new FaultyHttp(runtime);
 * const client = new KubeClient(box.inFrontOf(runtime), { origin });
 * box.cutWatches("inside");                                   // a watch ends in the middle of a document
 * box.befallRequest({ do: "refuse", with: refusals.busy });   // 429 with Retry-After
 * box.failWatches(refusals.expired);                          // an ERROR event inside a 200
 * box.silence();                                              // a black hole, until box.connect()
 * ```
 */
export class FaultyHttp {
  /** Drops all bookmarks except the one that ends a streaming list's initial events. */
  suppressBookmarks = false;
  /** Strips the `k8s.io/initial-events-end` annotation from its bookmark, as some proxies do. */
  stripInitialEventsEnd = false;
  /** Delays each response by a random time in this range, so that responses are reordered. */
  answerDelayMs: { readonly min: number; readonly max: number } = { min: 0, max: 0 };
  readonly #clock: Pick<Clock, "sleep" | "monotonicMs">;
  readonly #random: Pick<Random, "uint32" | "float">;
  readonly #chunks: "random" | "whole";
  readonly #observer: FaultObserver;
  readonly #exchanges = new Set<FaultyExchange>();
  readonly #watches = new Set<FaultyExchange>();
  readonly #requestFaults: WaitingFault[] = [];
  readonly #eventFaults: EventFault[] = [];
  readonly #past = new WatchHistory();
  #mode: "open" | "cut" | "silent" = "open";
  #connected = gate();
  #heldUntilMs = -Infinity;
  #watchAnsweredMs = -Infinity;

  constructor(
    runtime: {
      readonly clock: Pick<Clock, "sleep" | "monotonicMs">;
      readonly random: Pick<Random, "uint32" | "float">;
    },
    options: { readonly chunks?: "random" | "whole"; readonly observer?: FaultObserver } = {},
  ) {
    this.#clock = runtime.clock;
    this.#random = runtime.random;
    this.#chunks = options.chunks ?? "random";
    this.#observer = options.observer ?? {};
  }

  get mode(): "open" | "cut" | "silent" {
    return this.#mode;
  }

  /** The number of open watches. */
  get watches(): number {
    return this.#watches.size;
  }

  /** Monotonic time at which the latest watch got its response, or `-Infinity` before the first. */
  get watchAnsweredMs(): number {
    return this.#watchAnsweredMs;
  }

  /** The number of watch events received from the server but not yet delivered. */
  get heldEvents(): number {
    let held = 0;
    for (const exchange of this.#exchanges) held += exchange.waitingEvents;
    return held;
  }

  /** Returns a runtime whose HTTP clients go through this proxy. */
  inFrontOf(runtime: Runtime): Runtime {
    return withHttpClient(runtime, (options) => this.client(runtime.network.httpClient(options)));
  }

  /** Wraps an HTTP client so that it goes through this proxy. */
  client(inner: HttpClient): HttpClient {
    return {
      request: (request) => this.#request(inner, request),
      [Symbol.asyncDispose]: () => inner[Symbol.asyncDispose](),
    };
  }

  /** Breaks all in-flight requests. New ones hang, like an unanswered dial, until `connect`. */
  cut(): void {
    this.#leaveOpen("cut");
    for (const exchange of [...this.#exchanges]) exchange.fail(broken());
  }

  /** Stalls all traffic without breaking connections. It is delivered after `connect`. */
  silence(): void {
    this.#leaveOpen("silent");
  }

  /** Ends a `cut` or `silence`. */
  connect(): void {
    this.#mode = "open";
    this.#connected.open();
    this.#changed();
  }

  /** Ends the watches that are open now. */
  cutWatches(kind: CutKind): void {
    for (const watch of [...this.#watches]) {
      if (kind === "inside") watch.push(piece('{"type":"MODIFIED","object":{"kind":"Conf'));
      this.#watches.delete(watch);
      watch.end(kind === "broken" ? broken() : undefined);
    }
  }

  /** Sends an ERROR event on all open watches without closing them. */
  failWatches(refusal: Refusal): void {
    this.forge(`${JSON.stringify({ type: "ERROR", object: statusOfRefusal(refusal) })}\n`);
  }

  /** Replays a past event on each watch: the last one, or the one `back` events before it. */
  repeat(back: number): void {
    for (const watch of this.#watches) {
      const bytes = watch.past.at(-1 - back);
      if (bytes !== undefined) watch.push({ bytes });
    }
  }

  /** Injects arbitrary text into each open watch. */
  forge(text: string): void {
    for (const watch of this.#watches) watch.push(piece(text));
  }

  /** Stalls all traffic for `ms`, then delivers it in order. */
  hold(ms: number): void {
    this.#heldUntilMs = Math.max(this.#heldUntilMs, this.#clock.monotonicMs() + ms);
  }

  /** Injects a fault into the next matching requests. Queued faults are applied in order, one per request. */
  befallRequest(fault: RequestFault, { times = 1, only = () => true }: FaultTarget = {}): void {
    for (let count = 0; count < times; count++) this.#requestFaults.push({ fault, meant: only });
  }

  /** Injects a fault into the next watch event. */
  befallEvent(fault: EventFault): void {
    this.#eventFaults.push(fault);
  }

  /** Clears the queued event faults. */
  spareEvents(): void {
    this.#eventFaults.length = 0;
  }

  /** Clears all faults and restores normal traffic. */
  calm(): void {
    this.#requestFaults.length = 0;
    this.spareEvents();
    this.#heldUntilMs = -Infinity;
    this.suppressBookmarks = false;
    this.stripInitialEventsEnd = false;
    this.answerDelayMs = { min: 0, max: 0 };
    this.connect();
  }

  #leaveOpen(mode: "cut" | "silent"): void {
    if (this.#mode === "open") this.#connected = gate();
    this.#mode = mode;
    this.#changed();
  }

  #changed(): void {
    this.#observer.onChange?.();
  }

  async #request(inner: HttpClient, request: HttpClientRequest): Promise<HttpClientResponse> {
    const at = this.#requestFaults.findIndex(({ meant }) => meant(request));
    const fault = at < 0 ? undefined : this.#requestFaults.splice(at, 1)[0]?.fault;
    const watches = isWatch(request);
    const exchange = new FaultyExchange(request.signal, watches ? this.#past.of(request) : []);
    this.#exchanges.add(exchange);
    const forget = (): void => this.#forget(exchange);
    exchange.signal.addEventListener("abort", forget, { once: true });
    try {
      await this.#passable(exchange.signal);
      if (fault?.do === "unreachable")
        throw new NetworkError("Unreachable", "network unreachable (injected fault)");
      if (fault?.do === "refuse") return this.#refused(fault.with, exchange);
      const response = await inner.request({ ...request, signal: exchange.signal });
      if (fault?.do === "loseAnswer") throw broken();
      if (fault?.do === "swallow") await whileWaiting(never(), exchange.signal);
      await this.#delayAnswer(fault, exchange.signal);
      await this.#passable(exchange.signal);
      if (watches && response.status < 300) this.#watches.add(exchange);
      if (watches) this.#watchAnsweredMs = this.#clock.monotonicMs();
      this.#changed();
      void this.#receive(response, { exchange, watches, fault });
      return { ...response, body: this.#body(exchange) };
    } catch (error) {
      this.#forget(exchange);
      throw exchange.signal.aborted ? exchange.signal.reason : error;
    }
  }

  #refused(refusal: Refusal, exchange: FaultyExchange): HttpClientResponse {
    exchange.push(piece(JSON.stringify(statusOfRefusal(refusal))));
    exchange.end();
    const { retryAfterSeconds } = refusal;
    return {
      status: refusal.code,
      headers: {
        "content-type": "application/json",
        ...(retryAfterSeconds === undefined ? {} : { "retry-after": String(retryAfterSeconds) }),
        ...refusal.headers,
      },
      body: this.#body(exchange),
    };
  }

  async #delayAnswer(fault: RequestFault | undefined, signal: AbortSignal): Promise<void> {
    const { min, max } = this.answerDelayMs;
    const ms = fault?.do === "delay" ? fault.ms : max > 0 ? min + (max - min) * this.#random.float() : 0;
    if (ms > 0) await this.#clock.sleep(ms, signal);
  }

  /** Buffers the server's response: line by line for a watch, and otherwise chunk by chunk. */
  async #receive(
    response: HttpClientResponse,
    how: {
      readonly exchange: FaultyExchange;
      readonly watches: boolean;
      readonly fault: RequestFault | undefined;
    },
  ): Promise<void> {
    const { exchange, fault } = how;
    const byLine = how.watches && response.status < 300;
    const splitter = new LineSplitter();
    try {
      for await (const bytes of response.body) {
        if (fault?.do === "truncate") {
          exchange.push({ bytes: bytes.slice(0, bytes.length >> 1) });
          exchange.end(fault.how === "broken" ? broken() : undefined);
          return;
        }
        if (byLine)
          for (const line of splitter.push(bytes)) exchange.push({ bytes: line, line: lineKind(line) });
        else exchange.push({ bytes: bytes.slice() });
        this.#changed();
        await exchange.room();
      }
      if (splitter.rest.length > 0) exchange.push({ bytes: splitter.rest });
      exchange.end();
    } catch (error) {
      // Buffered data is delivered before the error.
      exchange.end(error);
    }
  }

  /** The response body that the client reads. */
  async *#body(exchange: FaultyExchange): AsyncGenerator<Uint8Array, void> {
    try {
      for (;;) {
        await this.#passable(exchange.signal);
        exchange.signal.throwIfAborted();
        const next = exchange.first;
        if (next !== undefined) yield* this.#deliver(next, exchange);
        else if (exchange.over) return;
        else await exchange.moved();
      }
    } catch (error) {
      throw exchange.signal.aborted ? exchange.signal.reason : error;
    } finally {
      this.#forget(exchange);
    }
  }

  async *#deliver({ bytes, line }: Piece, exchange: FaultyExchange): AsyncGenerator<Uint8Array, void> {
    if (line === "event") return yield* this.#deliverEvent(bytes, exchange);
    this.#take(exchange);
    const changed = line === "bookmark" ? changedBookmark(bytes, this) : bytes;
    if (changed !== undefined) yield* this.#chunked(changed);
  }

  async *#deliverEvent(line: Uint8Array, exchange: FaultyExchange): AsyncGenerator<Uint8Array, void> {
    const fault = this.#eventFaults.shift();
    exchange.remember(line);
    if (fault !== undefined) this.#observer.onEventFault?.({ fault, line, over: fault.do !== "delay" });
    if (fault?.do === "delay") {
      await this.#clock.sleep(fault.ms, exchange.signal);
      await this.#passable(exchange.signal);
      this.#observer.onEventFault?.({ fault, line, over: true });
    }
    // Dequeue only now, so that a delayed event still counts as held.
    this.#take(exchange);
    if (fault?.do === "drop") return;
    if (fault?.do === "break") {
      yield line.subarray(0, line.length >> 1);
      throw broken();
    }
    if (fault?.do === "double") yield* this.#chunked(line);
    yield* this.#chunked(line);
  }

  #take(exchange: FaultyExchange): void {
    exchange.shift();
    this.#changed();
  }

  #chunked(bytes: Uint8Array): Iterable<Uint8Array> {
    return this.#chunks === "whole" ? [bytes] : randomChunks(bytes, this.#random);
  }

  /** Resolves when traffic may flow. Rejects if the signal aborts. */
  async #passable(signal: AbortSignal): Promise<void> {
    for (;;) {
      signal.throwIfAborted();
      const waitMs = this.#heldUntilMs - this.#clock.monotonicMs();
      if (this.#mode !== "open") await whileWaiting(this.#connected.opened, signal);
      else if (waitMs > 0) await this.#clock.sleep(waitMs, signal);
      else return;
    }
  }

  #forget(exchange: FaultyExchange): void {
    this.#exchanges.delete(exchange);
    this.#watches.delete(exchange);
    exchange.close(new NetworkError("Closed", "FaultyHttp closed the request"));
    this.#changed();
  }
}

function piece(text: string): Piece {
  return { bytes: new TextEncoder().encode(text) };
}

function broken(): NetworkError {
  return new NetworkError("Broken", "connection reset by an injected fault");
}

const never = (): Promise<void> => new Promise(() => {});
