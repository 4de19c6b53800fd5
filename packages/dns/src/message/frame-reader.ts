/** A length prefix outside the allowed range. The rest of the stream cannot be read. */
export type FrameProblem = "short" | "long";

/**
 * Splits a TCP stream into length-prefixed messages (RFC 1035 §4.2.2), regardless of chunk boundaries. Buffers at most
 * one incomplete frame.
 */
export class FrameReader {
  readonly #octetsMin: number;
  readonly #octetsMax: number;
  /** First octet of the length prefix if a chunk ended in the middle of it, otherwise -1. */
  #firstOctet = -1;
  #frame: Uint8Array | undefined;
  #filled = 0;

  constructor({ octetsMin, octetsMax }: { readonly octetsMin: number; readonly octetsMax: number }) {
    this.#octetsMin = octetsMin;
    this.#octetsMax = octetsMax;
  }

  get partial(): boolean {
    return this.#firstOctet >= 0 || this.#frame !== undefined;
  }

  /**
   * Yields each frame that this chunk completes, then the problem if the stream is invalid. A frame is a view that is
   * valid only until the next iteration.
   */
  *read(chunk: Uint8Array): Generator<Uint8Array | FrameProblem, void, undefined> {
    let at = 0;
    while (at < chunk.length) {
      if (this.#frame === undefined) {
        const first = this.#firstOctet >= 0 ? this.#firstOctet : chunk[at++]!;
        if (at === chunk.length) {
          this.#firstOctet = first;
          return;
        }
        this.#firstOctet = -1;
        const length = (first << 8) | chunk[at++]!;
        if (length < this.#octetsMin) return yield "short";
        if (length > this.#octetsMax) return yield "long";
        if (at + length <= chunk.length) {
          yield chunk.subarray(at, at + length);
          at += length;
          continue;
        }
        this.#frame = new Uint8Array(length);
        this.#filled = 0;
      }
      const frame: Uint8Array = this.#frame;
      const taken = Math.min(frame.length - this.#filled, chunk.length - at);
      frame.set(chunk.subarray(at, at + taken), this.#filled);
      this.#filled += taken;
      at += taken;
      if (this.#filled < frame.length) return;
      this.#frame = undefined;
      yield frame;
    }
  }
}

/** Prepends the length prefix. The result is a single buffer, so that prefix and message share a TCP segment. */
export function toFrame(message: Uint8Array): Uint8Array {
  const frame = new Uint8Array(message.length + 2);
  frame[0] = message.length >>> 8;
  frame[1] = message.length;
  frame.set(message, 2);
  return frame;
}
