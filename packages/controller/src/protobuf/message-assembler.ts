import { ControllerError } from "../controller-error.ts";
import { headBytesMax } from "./field-header.ts";

/** Parses length-delimited messages from a byte range. */
export interface MessageParser {
  /** Consumes the complete messages in the range. Returns the offset of the first incomplete one, or `end`. */
  parse(bytes: Buffer, start: number, end: number): number;
  /** Total size of the incomplete message, or 0 if its header is incomplete too. */
  readonly wanted: number;
}

const firstBytes = 4 * 1024;
const keptBytesMax = 64 * 1024;

/** Feeds a chunked stream to a parser. Complete messages are parsed in place; only one that spans chunks is copied. */
export class MessageAssembler {
  readonly #parser: MessageParser;
  #buffer: Buffer = Buffer.allocUnsafeSlow(firstBytes);
  #filled = 0;

  constructor(parser: MessageParser) {
    this.#parser = parser;
  }

  /** The number of buffered bytes of an incomplete message. */
  get rest(): number {
    return this.#filled;
  }

  push(chunk: Uint8Array): void {
    const bytes = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length);
    let at = 0;
    while (this.#filled > 0 && at < bytes.length) at = this.#complete(bytes, at);
    if (at === bytes.length) return;
    const end = this.#parser.parse(bytes, at, bytes.length);
    this.#append(bytes, end, bytes.length - end);
  }

  /** Appends to the buffered message and parses it once it is complete. Returns the offset of the unconsumed input. */
  #complete(bytes: Buffer, at: number): number {
    const wanted = this.#parser.wanted;
    const missing = wanted === 0 ? headBytesMax : wanted - this.#filled;
    const taken = Math.min(missing, bytes.length - at);
    this.#append(bytes, at, taken);
    if (this.#filled < wanted) return at + taken;
    const parsed = this.#parser.parse(this.#buffer, 0, this.#filled);
    if (parsed === 0) return at + taken;
    // If the length was unknown, some bytes of the next message may have been buffered too.
    const next = at + taken - (this.#filled - parsed);
    this.#filled = 0;
    if (this.#buffer.length > keptBytesMax) this.#buffer = Buffer.allocUnsafeSlow(firstBytes);
    return next;
  }

  #append(bytes: Buffer, at: number, length: number): void {
    const filled = this.#filled + length;
    if (filled > this.#buffer.length) {
      const cut = Buffer.allocUnsafeSlow(Math.max(filled, this.#buffer.length * 2, this.#parser.wanted));
      this.#buffer.copy(cut, 0, 0, this.#filled);
      this.#buffer = cut;
    }
    bytes.copy(this.#buffer, this.#filled, at, at + length);
    this.#filled = filled;
  }
}

/** @throws ControllerError `ResponseTooLarge` */
export function checkLength(length: number, lengthMax: number): void {
  if (length <= lengthMax) return;
  const message = `a message of ${length} bytes exceeds the limit of ${lengthMax} bytes`;
  throw new ControllerError("ResponseTooLarge", message);
}
