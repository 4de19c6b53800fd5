const lineFeed = 10;

/** Splits a chunked byte stream into lines, keeping the newlines. */
export class LineSplitter {
  #parts: Uint8Array[] = [];

  /** Returns the lines that this chunk completes. The caller may reuse the chunk afterwards. */
  push(bytes: Uint8Array): readonly Uint8Array[] {
    const lines: Uint8Array[] = [];
    let start = 0;
    for (let end = bytes.indexOf(lineFeed); end >= 0; end = bytes.indexOf(lineFeed, start)) {
      lines.push(joined([...this.#parts, bytes.subarray(start, end + 1)]));
      this.#parts = [];
      start = end + 1;
    }
    if (start < bytes.length) this.#parts.push(bytes.slice(start));
    return lines;
  }

  /** The bytes after the last newline. */
  get rest(): Uint8Array {
    return joined(this.#parts);
  }
}

/** Always copies, and returns a plain `Uint8Array`, because `Buffer.slice` would not copy. */
function joined(parts: readonly Uint8Array[]): Uint8Array {
  return new Uint8Array(Buffer.concat(parts));
}
