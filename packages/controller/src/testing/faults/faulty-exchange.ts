import type { LineKind } from "./watch-line.ts";

/** A buffered part of a response body. */
export interface Piece {
  readonly bytes: Uint8Array;
  /** Set if the piece is a complete watch line, which event faults can apply to. */
  readonly line?: LineKind;
}

/** Buffer limit, beyond which the server gets backpressure as with TCP. */
const heldBytesMax = 1024 * 1024;

/** The minimum number of past lines kept for replay. Older ones are dropped to bound memory. */
const pastMax = 100;

/** An in-flight request and the buffered, undelivered part of its response. */
export class FaultyExchange {
  /** Aborts when the request fails or the caller's signal aborts. */
  readonly signal: AbortSignal;
  /** Events delivered on watches of the same selection, oldest first. */
  readonly past: Uint8Array[];
  readonly #own = new AbortController();
  readonly #callers: AbortSignal | undefined;
  readonly #onAbort: () => void;
  readonly #pieces: Piece[] = [];
  #bytes = 0;
  #end: { readonly error?: unknown } | undefined;
  #wake: (() => void)[] = [];

  constructor(callers: AbortSignal | undefined, past: Uint8Array[]) {
    this.past = past;
    this.#callers = callers;
    this.signal = this.#own.signal;
    this.#onAbort = () => this.fail(callers?.reason);
    callers?.addEventListener("abort", this.#onAbort, { once: true });
    if (callers?.aborted === true) this.#onAbort();
  }

  /** The next piece to deliver. */
  get first(): Piece | undefined {
    return this.#pieces[0];
  }

  /** The number of buffered watch events. */
  get waitingEvents(): number {
    return this.#pieces.filter(({ line }) => line === "event").length;
  }

  push(piece: Piece): void {
    if (this.#end !== undefined) return;
    this.#pieces.push(piece);
    this.#bytes += piece.bytes.length;
    this.#move();
  }

  shift(): void {
    this.#bytes -= this.#pieces.shift()?.bytes.length ?? 0;
    this.#move();
  }

  /** Records a delivered line for replay. */
  remember(line: Uint8Array): void {
    this.past.push(line);
    if (this.past.length > 2 * pastMax) this.past.splice(0, pastMax);
  }

  /** Ends the response. Buffered pieces are still delivered, followed by the error, if any. */
  end(error?: unknown): void {
    this.#end ??= error === undefined ? {} : { error };
    this.#move();
  }

  /** True when the response has ended and is fully delivered. @throws the error that ended it, if any */
  get over(): boolean {
    if (this.#pieces.length > 0 || this.#end === undefined) return false;
    if ("error" in this.#end) throw this.#end.error;
    return true;
  }

  /** Aborts the request immediately. */
  fail(error: unknown): void {
    this.#own.abort(error);
    this.#move();
  }

  /** Resolves at the next change to the buffer or its state. */
  moved(): Promise<void> {
    return new Promise((resolve) => this.#wake.push(resolve));
  }

  /** Resolves when the buffer is within its limit. */
  async room(): Promise<void> {
    while (this.#bytes > heldBytesMax && !this.signal.aborted) await this.moved();
  }

  /** Aborts the request after the client has stopped reading. */
  close(reason: unknown): void {
    this.#callers?.removeEventListener("abort", this.#onAbort);
    this.fail(reason);
  }

  #move(): void {
    const waiting = this.#wake;
    this.#wake = [];
    for (const wake of waiting) wake();
  }
}
