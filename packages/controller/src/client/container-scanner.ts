import { freeBytes } from "@meridian/runtime/internal";
import { ControllerError } from "../controller-error.ts";
import type { JsonSpan } from "./object-reading.ts";

/** A JSON object found in a stream. Its bytes are valid only until the callback returns. */
export interface ContainerSpan extends JsonSpan {
  /** The number of objects and arrays directly inside it, and the position of the last one. */
  readonly innerCount: number;
  readonly innerStart: number;
  readonly innerEnd: number;
}

export interface ContainerScannerOptions {
  /** Size limit for one object. */
  readonly containerBytesMax: number;
  /**
   * Consumes the bytes between two objects. Returns the offset of the next object, or `end` if none starts in this
   * range. Throws if the bytes are invalid.
   */
  readonly between: (bytes: Uint8Array, start: number, end: number) => number;
  /** Called for each object. Returning `stop` ends the scan and ignores the remaining input. */
  readonly onContainer: (span: ContainerSpan) => "stop" | void;
}

const other = 0;
const quote = 1;
const open = 2;
const close = 3;

/**
 * Classifies bytes outside strings. All delimiters are ASCII, so they never occur inside a multi-byte UTF-8 sequence.
 */
const kinds: Uint8Array = new Uint8Array(256);
kinds[0x22] = quote;
kinds[0x7b] = kinds[0x5b] = open;
kinds[0x7d] = kinds[0x5d] = close;

const quoteByte = 0x22;
const backslash = 0x5c;
/** Chunks are scanned in portions of this size, so that a large chunk is never copied whole. */
const portionBytes = 64 * 1024;
/** The buffer starts small and grows on demand, because most watches are idle and have small events. */
const firstBytes = 4 * 1024;

/**
 * Splits a stream into JSON objects without parsing them, reassembling objects that span chunks. It counts braces
 * outside strings, and scans strings, which are most of the input, four bytes at a time.
 */
export class ContainerScanner implements ContainerSpan {
  readonly #options: ContainerScannerOptions;
  octets: Buffer = Buffer.allocUnsafeSlow(firstBytes);
  /** A 32-bit view of the same buffer. */
  #words = wordsOf(this.octets);
  /** The number of buffered bytes, and how many of them have been scanned. */
  #filled = 0;
  #scanned = 0;
  /** Offset of the current object, or -1 between objects. */
  start = -1;
  end = 0;
  innerCount = 0;
  innerStart = 0;
  innerEnd = 0;
  /** Unclosed braces and brackets in the current object. */
  #depth = 0;
  #inString = false;
  /** Bitwise OR of all string bytes in the current object. A high bit means that it is not ASCII. */
  #seen = 0;
  #stopped = false;

  constructor(options: ContainerScannerOptions) {
    this.#options = options;
  }

  get ascii(): boolean {
    return (this.#seen & 0x80808080) === 0;
  }

  /**
   * Scans the next chunk. The caller may reuse the chunk afterwards.
   *
   * @throws ControllerError `ResponseTooLarge`, and any error from `between` or `onContainer`
   */
  push(chunk: Uint8Array): void {
    for (let from = 0; from < chunk.length && !this.#stopped; from += portionBytes) {
      const portion = chunk.length <= portionBytes ? chunk : chunk.subarray(from, from + portionBytes);
      this.#reserve(portion.length);
      this.octets.set(portion, this.#filled);
      this.#filled += portion.length;
      this.#scan();
      this.#keepRest();
    }
  }

  /** @throws ControllerError `TruncatedResponse` if the stream ends inside an object */
  finish(): void {
    if (this.start < 0) return;
    throw new ControllerError(
      "TruncatedResponse",
      `the stream ended ${this.#filled - this.start} bytes into a document`,
    );
  }

  #scan(): void {
    const { between, onContainer, containerBytesMax } = this.#options;
    while (this.#scanned < this.#filled) {
      if (this.start < 0) {
        const at = between(this.octets, this.#scanned, this.#filled);
        this.#scanned = at;
        if (at === this.#filled) return;
        this.start = at;
        this.#depth = this.#seen = this.innerCount = 0;
      }
      const whole = this.#scanContainer();
      if (this.#scanned - this.start > containerBytesMax) {
        throw new ControllerError(
          "ResponseTooLarge",
          `a document in the stream exceeds the limit of ${containerBytesMax} bytes`,
        );
      }
      if (!whole) return;
      this.end = this.#scanned;
      this.#stopped = onContainer(this) === "stop";
      this.start = -1;
      if (this.#stopped) return;
    }
  }

  /** Scans until the object ends (true) or the input runs out (false). Never rescans earlier input. */
  #scanContainer(): boolean {
    const bytes = this.octets;
    const words = this.#words;
    const end = this.#filled;
    let at = this.#scanned;
    let depth = this.#depth;
    let inString = this.#inString;
    let seen = this.#seen;
    let whole = false;

    scan: while (at < end) {
      if (!inString) {
        const kind = kinds[bytes[at++] as number];
        if (kind === other) continue;
        if (kind === open) {
          if (depth++ === 1) {
            this.innerCount++;
            this.innerStart = at - 1;
          }
          continue;
        }
        if (kind === close) {
          if (--depth === 1) this.innerEnd = at;
          else if (depth === 0) {
            whole = true;
            break;
          }
          continue;
        }
        inString = true;
      }
      while (at < end) {
        if ((at & 3) === 0) {
          for (const last = end - 3; at < last; at += 4) {
            const word = words[at >> 2] as number;
            const quotes = word ^ 0x22222222;
            const backslashes = word ^ 0x5c5c5c5c;
            // Sets a high bit if the word contains a quote or backslash. Bytes above 127 can be false positives.
            if (((quotes - 0x01010101) | (backslashes - 0x01010101)) & 0x80808080) break;
            seen |= word;
          }
          if (at >= end) break scan;
        }
        const byte = bytes[at] as number;
        seen |= byte;
        if (byte === quoteByte) {
          at++;
          inString = false;
          break;
        }
        if (byte !== backslash) at++;
        else if (at + 1 < end) at += 2;
        // The escaped byte has not arrived yet, so resume at the backslash.
        else break scan;
      }
    }
    this.#scanned = at;
    this.#depth = depth;
    this.#inString = inString;
    this.#seen = seen;
    return whole;
  }

  /** Moves the incomplete object to the start of the buffer and discards everything before it. */
  #keepRest(): void {
    const from = this.start < 0 ? this.#scanned : this.start;
    if (from > 0) {
      this.octets.copyWithin(0, from, this.#filled);
      this.#filled -= from;
      this.#scanned -= from;
      this.innerStart -= from;
      this.innerEnd -= from;
      if (this.start >= 0) this.start = 0;
    }
    if (this.#filled === 0 && this.octets.length > 2 * portionBytes) this.#resize(2 * portionBytes);
  }

  #reserve(more: number): void {
    const wanted = this.#filled + more;
    if (wanted > this.octets.length) this.#resize(Math.max(wanted + 3, this.octets.length * 2) & ~3);
  }

  #resize(length: number): void {
    const bytes = Buffer.allocUnsafeSlow(length);
    this.octets.copy(bytes, 0, 0, this.#filled);
    freeBytes(this.octets);
    this.octets = bytes;
    this.#words = wordsOf(bytes);
  }
}

const wordsOf = (bytes: Buffer): Int32Array => new Int32Array(bytes.buffer, 0, bytes.length >> 2);
