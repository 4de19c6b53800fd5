import { toUtf8 } from "@meridian/runtime";
import { concatenate } from "../message/octets.ts";

/** How much of a file is inspected to detect its encoding and line endings. */
const headBytes = 4_096;
const lineFeed = 0x0a;
const carriageReturn = 0x0d;

/**
 * Normalizes a zone file that arrives in chunks: drops a byte order mark, transcodes UTF-16, and converts CR-only line
 * endings. Other bytes pass unchanged. Only a UTF-16 file is held in memory as a whole.
 */
export class ZoneFileDecoder {
  /** Chunks that wait for detection; `undefined` afterwards. */
  #held: Uint8Array[] | undefined = [];
  #heldBytes = 0;
  #endsLinesWithCr = false;

  /** Estimates the memory that `flush` allocates. */
  get flushBytes(): number {
    return this.#held === undefined ? 0 : 2 * this.#heldBytes;
  }

  write(bytes: Uint8Array): Uint8Array {
    if (this.#held === undefined) return this.#convertLineEndings(bytes);
    this.#held.push(new Uint8Array(bytes));
    const wasUtf16 = this.#heldBytes >= headBytes;
    this.#heldBytes += bytes.length;
    if (wasUtf16 || this.#heldBytes < headBytes) return new Uint8Array();
    // Of the first two bytes, only UTF-16 is shortened.
    const isUtf16 = toUtf8(concatenate(this.#held).subarray(0, 2)).length < 2;
    return isUtf16 ? new Uint8Array() : this.flush();
  }

  flush(): Uint8Array {
    if (this.#held === undefined) return new Uint8Array();
    const bytes = toUtf8(concatenate(this.#held));
    this.#held = undefined;
    const head = bytes.subarray(0, headBytes);
    this.#endsLinesWithCr = !head.includes(lineFeed) && head.subarray(0, -1).includes(carriageReturn);
    return this.#convertLineEndings(bytes);
  }

  #convertLineEndings(bytes: Uint8Array): Uint8Array {
    return this.#endsLinesWithCr ? bytes.map((byte) => (byte === carriageReturn ? lineFeed : byte)) : bytes;
  }
}
