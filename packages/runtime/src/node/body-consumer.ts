import type { Readable } from "node:stream";
import type { Backpressure } from "../network.ts";
import { plainBytes } from "./bytes.ts";

/** Passes a stream's chunks to the callbacks of `HttpBody.drain`, and keeps what they throw. */
export class BodyConsumer {
  readonly #take: (chunk: Uint8Array) => void;
  readonly #backpressure: Backpressure | undefined;
  #failure: { readonly reason: unknown } | undefined;

  constructor(take: (chunk: Uint8Array) => void, backpressure: Backpressure | undefined) {
    this.#take = take;
    this.#backpressure = backpressure;
  }

  /** If true, the caller must end the stream. */
  get hasFailed(): boolean {
    return this.#failure !== undefined;
  }

  /** Pauses the stream if the consumer is full. Chunks that arrive after a failure are dropped. */
  pass(chunk: Uint8Array, stream: Readable): void {
    if (this.hasFailed) return;
    try {
      this.#take(plainBytes(chunk));
      const ready = this.#backpressure?.();
      if (ready === undefined) return;
      stream.pause();
      void ready.then(() => stream.resume());
    } catch (reason) {
      this.#failure = { reason };
    }
  }

  throwIfFailed(): void {
    if (this.#failure !== undefined) throw this.#failure.reason;
  }
}
