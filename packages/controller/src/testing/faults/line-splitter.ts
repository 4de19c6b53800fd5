const lineFeed = 10;

/** Splits a chunked byte stream into lines, keeping the newlines. */
export class LineCutter {
  #parts: Uint8Array[] = [];

  /** Returns the lines that this chunk completes. The caller may reuse the chunk afterwards. */
  push(octets: Uint8Array): readonly Uint8Array[] {
    const lines: Uint8Array[] = [];
    let start = 0;
    for (let end = octets.indexOf(lineFeed); end >= 0; end = octets.indexOf(lineFeed, start)) {
      lines.push(joined([...this.#parts, octets.subarray(start, end + 1)]));
      this.#parts = [];
      start = end + 1;
    }
    if (start < octets.length) this.#parts.push(octets.slice(start));
    return lines;
  }

  /** The bytes after the last newline. */
  get rest(): Uint8Array {
    return joined(this.#parts);
  }
}

export function joined(parts: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}
