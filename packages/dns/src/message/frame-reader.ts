import { headerOctets } from "./header.ts";

/**
 * Splits a TCP stream into length-prefixed messages (RFC 1035 §4.2.2), regardless of chunk boundaries. Buffers at most
 * one incomplete frame.
 */
export class FrameReader {
  /** First octet of the length prefix if a chunk ended in the middle of it, otherwise -1. */
  #firstOctet = -1;
  #frame: Uint8Array | undefined;
  #filled = 0;

  /**
   * Yields each frame that this chunk completes, as a view that is valid only until the next iteration. Yields
   * `short` and stops at a length prefix below the header size, after which the stream cannot be read.
   */
  *read(chunk: Uint8Array): Generator<Uint8Array | "short", void, undefined> {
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
        if (length < headerOctets) return yield "short";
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
