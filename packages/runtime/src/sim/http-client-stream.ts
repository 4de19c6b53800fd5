import { NetworkError, type HttpClientResponse } from "../network.ts";
import type { Boot } from "./boot.ts";
import { streamWindowBytes, type StreamFrame } from "./http-frames.ts";

interface StreamOptions {
  readonly signal: AbortSignal | undefined;
  /** Cancels the stream on the server. */
  readonly cancel: () => void;
  /** Sends a flow control update for the bytes that were read. */
  readonly credit: (bytes: number) => void;
}

/** One request and its streamed response, on the client side. */
export class ClientStream {
  readonly response: Promise<HttpClientResponse | "declined">;
  readonly #options: StreamOptions;
  readonly #chunks: Uint8Array[] = [];
  readonly #stopListening: () => void;
  #settle: { resolve: (value: HttpClientResponse | "declined") => void; reject: (reason: unknown) => void };
  #ended = false;
  #failure: { readonly reason: unknown } | undefined;
  #uncreditedBytes = 0;
  #wake: () => void = () => {};

  constructor(boot: Boot, options: StreamOptions) {
    this.#options = options;
    this.#settle = { resolve() {}, reject() {} };
    this.response = new Promise((resolve, reject) => {
      this.#settle = { resolve, reject };
    });
    const { signal } = options;
    const onAbort = (): void => {
      options.cancel();
      this.fail(signal?.reason);
    };
    signal?.addEventListener("abort", onAbort, { once: true });
    const stop = (): void => signal?.removeEventListener("abort", onAbort);
    const forget = boot.onEnd(stop);
    this.#stopListening = () => {
      stop();
      forget();
    };
  }

  /** Whether the stream has ended, so that no more frames are expected. */
  get ended(): boolean {
    return this.#ended;
  }

  receive(frame: StreamFrame): void {
    switch (frame.kind) {
      case "head": {
        const body: AsyncIterable<Uint8Array> = { [Symbol.asyncIterator]: () => this.#read() };
        this.#settle.resolve({ status: frame.status, headers: frame.headers, body });
        return;
      }
      case "chunk":
        this.#chunks.push(frame.bytes);
        return this.#wake();
      case "end":
        this.#end();
        return this.#wake();
      case "declined":
        this.#end();
        return this.#settle.resolve("declined");
      case "failed":
        return this.fail(new NetworkError("Broken", "the server aborted the response"));
    }
  }

  /** Ends the exchange: the call, or the body's reader, rejects with `reason`. */
  fail(reason: unknown): void {
    if (this.#ended) return;
    this.#end();
    this.#failure = { reason };
    this.#settle.reject(reason);
    this.#wake();
  }

  async *#read(): AsyncGenerator<Uint8Array, void, undefined> {
    try {
      for (;;) {
        if (this.#failure !== undefined) throw this.#failure.reason;
        const chunk = this.#chunks.shift();
        if (chunk !== undefined) {
          this.#countRead(chunk.length);
          yield chunk;
        } else if (this.#ended) {
          return;
        } else {
          await new Promise<void>((resolve) => (this.#wake = resolve));
        }
      }
    } finally {
      // The reader stopped early, so cancel the rest.
      if (!this.#ended) {
        this.#end();
        this.#options.cancel();
      }
    }
  }

  #countRead(bytes: number): void {
    this.#uncreditedBytes += bytes;
    if (this.#ended || this.#uncreditedBytes < streamWindowBytes / 2) return;
    this.#options.credit(this.#uncreditedBytes);
    this.#uncreditedBytes = 0;
  }

  #end(): void {
    this.#ended = true;
    this.#stopListening();
  }
}
