/** Wire types (protobuf encoding guide, "Message Structure"). */
export const wireTypes = { varint: 0, fixed64: 1, delimited: 2, fixed32: 5 } as const;

/** A Node.js `Buffer`, whose native text decoding makes reading fast. */
export interface ByteBuffer extends Uint8Array {
  toString(encoding?: "latin1" | "utf8" | "base64", start?: number, end?: number): string;
}

/**
 * Reads protobuf values, never past `end`. On malformed input, a method throws the result of `broken`. A subclass can
 * override that, and how keys, strings, 64-bit integers and embedded JSON are read.
 */
export class WireCursor<Bytes extends ByteBuffer = ByteBuffer> {
  bytes: Bytes;
  at = 0;
  /** The exclusive end of the current message. */
  end: number;

  constructor(bytes: Bytes) {
    this.bytes = bytes;
    this.end = bytes.length;
  }

  reset(bytes: Bytes, start: number, end: number): void {
    this.bytes = bytes;
    this.at = start;
    this.end = end;
  }

  /** Reads a tag or a length. */
  size(): number {
    if (this.at < this.end) {
      const byte = this.bytes[this.at] as number;
      if (byte < 0x80) {
        this.at++;
        return byte;
      }
    }
    let value = 0;
    let factor = 1;
    for (let count = 0; count < 5; count++) {
      const byte = this.#readByte();
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
      factor *= 0x80;
    }
    throw this.broken("varint is too long");
  }

  /** Reads an int64, rounding to the nearest number as JSON.parse does. */
  integer(): number {
    let low = 0;
    let high = 0;
    for (let shift = 0; shift < 70; shift += 7) {
      const byte = this.#readByte();
      const bits = byte & 0x7f;
      if (shift < 28) low |= bits << shift;
      else if (shift === 28) {
        low |= bits << 28;
        high = bits >>> 4;
      } else high |= bits << (shift - 32);
      if (byte < 0x80) return (high | 0) * 0x1_0000_0000 + (low >>> 0);
    }
    throw this.broken("varint is too long");
  }

  /** Reads the value of an int64 field. */
  int64(): number | bigint {
    return this.integer();
  }

  double(): number {
    this.#pass(8);
    return new DataView(this.bytes.buffer, this.bytes.byteOffset + this.at - 8, 8).getFloat64(0, true);
  }

  /** Reads a length prefix and returns the end offset of the field. */
  delimited(): number {
    const length = this.size();
    if (length > this.end - this.at) throw this.broken("a field extends past the end of its message");
    return this.at + length;
  }

  /** Calls `read` with the cursor limited to the next length-delimited field. */
  within<R>(read: (cursor: this) => R): R {
    const outer = this.end;
    const end = this.delimited();
    this.end = end;
    const value = read(this);
    this.at = end;
    this.end = outer;
    return value;
  }

  /** Skips the value that follows `tag`. */
  skip(tag: number): void {
    if (tag < 8) throw this.broken("a field has the number 0");
    switch (tag & 7) {
      case wireTypes.varint:
        this.integer();
        return;
      case wireTypes.fixed64:
        return this.#pass(8);
      case wireTypes.delimited:
        this.at = this.delimited();
        return;
      case wireTypes.fixed32:
        return this.#pass(4);
      default:
        throw this.broken(`unsupported wire type ${tag & 7}`);
    }
  }

  /** Reads a string up to `end`. */
  text(end: number): string {
    const { bytes, at } = this;
    this.at = end;
    return bytes.toString(isShortAscii(bytes, at, end) ? "latin1" : "utf8", at, end);
  }

  /** Reads a map key up to `end`. */
  key(end: number): string {
    return this.text(end);
  }

  /** Parses embedded JSON. */
  json(text: string): unknown {
    try {
      return JSON.parse(text);
    } catch {
      throw this.broken(`an embedded value of ${text.length} characters is not valid JSON`);
    }
  }

  broken(why: string): Error {
    return new Error(`invalid protobuf at byte ${this.at}: ${why}`);
  }

  #readByte(): number {
    if (this.at >= this.end) throw this.broken("the message ends in the middle of a number");
    return this.bytes[this.at++] as number;
  }

  #pass(bytes: number): void {
    if (bytes > this.end - this.at) throw this.broken("the message ends in the middle of a number");
    this.at += bytes;
  }
}

/** Whether the bytes at `at` start with `expected`. */
export function hasBytes(bytes: Uint8Array, at: number, expected: Uint8Array): boolean {
  for (let index = 0; index < expected.length; index++)
    if (bytes[at + index] !== expected[index]) return false;
  return true;
}

/** Most strings are short ASCII, and checking for that is cheaper than UTF-8 decoding. */
function isShortAscii(bytes: Uint8Array, start: number, end: number): boolean {
  if (end - start > 64) return false;
  let seen = 0;
  for (let at = start; at < end; at++) seen |= bytes[at] as number;
  return seen < 0x80;
}
