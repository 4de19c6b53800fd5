import type { Endpoint, Runtime, TcpConnection, TlsClientOptions } from "@meridian/runtime";
import { FrameReader, toFrame } from "../message/frame-reader.ts";
import { headerOctets } from "../message/header.ts";
import type { RequestSigner, CheckedReply } from "./request-signer.ts";
import { onAbort } from "./shared-abort.ts";
import { endpointKey, echoesQuestion } from "./udp-exchanges.ts";

/**
 * How to authenticate a DNS over TLS server (RFC 8310 §5). `insecureSkipVerify` selects the opportunistic privacy
 * profile (RFC 7858 §4.1).
 */
export type DnsTlsOptions = Omit<TlsClientOptions, "protocols">;

interface PendingRequest {
  readonly question: Uint8Array;
  readonly opcode: number;
  readonly accept: (reply: Uint8Array) => CheckedReply;
  readonly settle: (reply: CheckedReply | "broken") => void;
}

interface Stream {
  readonly connection: TcpConnection;
  readonly pending: Map<number, PendingRequest>;
  requests: number;
  replies: number;
  stopIdle: (() => void) | undefined;
  closed: boolean;
}

export interface StreamRequest {
  readonly server: Endpoint;
  /** If set, the request uses DNS over TLS (RFC 7858). */
  readonly tls?: DnsTlsOptions | undefined;
  readonly questionLength: number;
  readonly seal: RequestSigner;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
}

const connectMs = 10_000;
/** Idle timeout of a connection. It is short because servers limit their open connections. */
const idleMs = 2_000;
const streamsMax = 100;
const pendingMax = 1_000;
/**
 * Messages that a connection may receive beyond one per request. Counting those that match no pending request would also
 * count the responses to cancelled ones.
 */
const unsolicitedMax = 16;

/**
 * Sends requests over TCP and TLS. Requests are pipelined on one connection per server, and responses may arrive in any
 * order (RFC 7766 §6.2.1).
 */
export class StreamExchanges implements AsyncDisposable {
  readonly #runtime: Runtime;
  readonly #from: string | undefined;
  readonly #closing = new AbortController();
  readonly #streams = new Map<string, Promise<Stream>>();

  constructor(runtime: Runtime, options: { readonly from: string | undefined }) {
    this.#runtime = runtime;
    this.#from = options.from;
  }

  /**
   * Assigns a message ID and sends the request. Returns `undefined` if no response arrives within `timeoutMs`. Rejects
   * only with `signal.reason`.
   */
  async ask(message: Uint8Array, question: StreamRequest): Promise<CheckedReply | undefined> {
    const { server, tls, signal } = question;
    signal?.throwIfAborted();
    const deadline = this.#runtime.clock.monotonicMs() + question.timeoutMs;
    const key = `${endpointKey(server)} ${tls === undefined ? "" : JSON.stringify(tls)}`;
    for (let tries = 0; ; tries++) {
      const known = this.#streams.get(key);
      const opening = known ?? this.#open(key, question);
      const stream = await this.#withDeadline<Stream>(deadline, signal, (settle) =>
        opening.then(settle, () => settle(undefined)),
      );
      signal?.throwIfAborted();
      if (stream === undefined) {
        // Make the next request open a new connection instead of waiting for this attempt.
        if (this.#streams.get(key) === opening) this.#streams.delete(key);
        return undefined;
      }
      const reply = await this.#exchange(stream, message, { ...question, deadline });
      signal?.throwIfAborted();
      if (reply === "broken" && known !== undefined && tries === 0) {
        // The server may have closed the idle connection just as the request was written. Retry once.
        if (stream.closed && this.#streams.get(key) === opening) this.#streams.delete(key);
        continue;
      }
      return reply === "broken" ? undefined : reply;
    }
  }

  /** Closes all connections. Pending requests get no response. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort(new Error("the DNS client is closed"));
    for (const opening of this.#streams.values()) {
      const stream = await opening.catch(() => undefined);
      if (stream !== undefined) this.#close(stream);
    }
    this.#streams.clear();
  }

  async #exchange(
    stream: Stream,
    message: Uint8Array,
    question: StreamRequest & { readonly deadline: number },
  ): Promise<CheckedReply | "broken" | undefined> {
    if (stream.closed || stream.pending.size >= pendingMax) return "broken";
    stream.stopIdle?.();
    let id: number;
    do id = this.#runtime.random.uint32() & 0xffff;
    while (stream.pending.has(id));
    message[0] = id >>> 8;
    message[1] = id;
    const request = question.seal(message);
    const { replies } = stream;
    stream.requests++;
    try {
      const reply = await this.#withDeadline<CheckedReply | "broken">(
        question.deadline,
        question.signal,
        (settle) => {
          stream.pending.set(id, {
            question: message.slice(headerOctets, headerOctets + question.questionLength),
            opcode: message[2]! & 0x78,
            accept: request.accept,
            settle,
          });
          stream.connection.write(toFrame(request.octets)).catch(() => settle("broken"));
        },
      );
      // No response to any request arrived during the timeout, so assume that the connection is dead.
      if (reply === undefined && stream.replies === replies) this.#close(stream);
      return reply;
    } finally {
      stream.pending.delete(id);
      if (stream.pending.size === 0 && !stream.closed) this.#closeWhenIdle(stream);
    }
  }

  #open(key: string, { server, tls }: StreamRequest): Promise<Stream> {
    this.#evictOldest();
    const opening = this.#connect(server, tls);
    this.#streams.set(key, opening);
    const forget = (): void => {
      if (this.#streams.get(key) === opening) this.#streams.delete(key);
    };
    opening.then((stream) => void this.#read(stream).then(forget), forget);
    return opening;
  }

  async #connect(server: Endpoint, tls: DnsTlsOptions | undefined): Promise<Stream> {
    const stop = new AbortController();
    const cancel = this.#runtime.clock.after(connectMs, () => stop.abort(new Error("connection timed out")));
    const signal = AbortSignal.any([stop.signal, this.#closing.signal]);
    try {
      const connection = await connectStream(this.#runtime, server, { from: this.#from, tls, signal });
      const stream: Stream = {
        connection,
        pending: new Map(),
        requests: 0,
        replies: 0,
        stopIdle: undefined,
        closed: false,
      };
      // The request that opened the connection may have timed out already.
      this.#closeWhenIdle(stream);
      return stream;
    } finally {
      cancel();
    }
  }

  async #read(stream: Stream): Promise<void> {
    const frames = new FrameReader();
    try {
      for await (const chunk of stream.connection.received) {
        for (const frame of frames.read(chunk)) {
          if (typeof frame === "string" || ++stream.replies > stream.requests + unsolicitedMax) return;
          deliver(stream, frame);
        }
      }
    } catch {
      // #close fails the pending requests.
    } finally {
      this.#close(stream);
    }
  }

  #closeWhenIdle(stream: Stream): void {
    stream.stopIdle?.();
    stream.stopIdle = this.#runtime.clock.after(idleMs, () => this.#close(stream));
  }

  #close(stream: Stream): void {
    if (stream.closed) return;
    stream.closed = true;
    stream.stopIdle?.();
    stream.connection.destroy();
    for (const { settle } of stream.pending.values()) settle("broken");
  }

  #evictOldest(): void {
    if (this.#streams.size < streamsMax) return;
    const [key, opening] = this.#streams.entries().next().value!;
    this.#streams.delete(key);
    opening.then((stream) => this.#close(stream)).catch(() => {});
  }

  /** Resolves with the value that `start` passes to `settle`, or with `undefined` on timeout or abort. */
  async #withDeadline<Result>(
    deadline: number,
    signal: AbortSignal | undefined,
    start: (settle: (result: Result | undefined) => void) => unknown,
  ): Promise<Result | undefined> {
    return new Promise((resolve) => {
      const settle = (result: Result | undefined): void => {
        cancel();
        stopListening?.();
        resolve(result);
      };
      const remainingMs = Math.max(0, deadline - this.#runtime.clock.monotonicMs());
      const cancel = this.#runtime.clock.after(remainingMs, () => settle(undefined));
      const stopListening = signal && onAbort(signal, () => settle(undefined));
      start(settle);
    });
  }
}

/** Connects over TCP, or over TLS if `tls` is set. `from` is ignored if its address family is not the server's. */
export function connectStream(
  { network }: Runtime,
  { address, port }: Endpoint,
  { from, tls, signal }: { from: string | undefined; tls: DnsTlsOptions | undefined; signal: AbortSignal },
): Promise<TcpConnection> {
  const sameFamily = from?.includes(":") === address.includes(":");
  const options = { to: { address, port }, from: sameFamily ? from : undefined, signal };
  return tls === undefined
    ? network.connectTcp(options)
    : network.connectTls({ ...options, tls: { ...tls, protocols: ["dot"] } });
}

function deliver(stream: Stream, frame: Uint8Array): void {
  const pending = stream.pending.get((frame[0]! << 8) | frame[1]!);
  if (pending === undefined || (frame[2]! & 0x80) === 0 || pending.opcode !== (frame[2]! & 0x78)) return;
  if (!echoesQuestion(frame, pending.question)) return;
  pending.settle(pending.accept(frame.slice()));
}
