/** A file that is not valid text. The message has the line and the cause, and never quotes the content. */
export class TextEncodingError extends Error {
  override readonly name = "TextEncodingError";
  /** The first line with invalid bytes, counted from 1. */
  readonly line: number;
  /** The message without the line number. */
  readonly reason: string;

  constructor(line: number, reason: string) {
    super(`line ${line}: ${reason}`);
    this.line = line;
    this.reason = reason;
  }
}

/**
 * Drops a byte order mark and transcodes UTF-16, which Windows PowerShell writes for `>`.
 * Any other bytes, including Latin-1 and malformed UTF-16, are returned unchanged.
 */
export function toUtf8(bytes: Uint8Array): Uint8Array {
  if (bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf) return bytes.subarray(3);
  const encoding = detectUtf16(bytes);
  const text = encoding === undefined ? undefined : decodeStrictly(bytes, encoding);
  return text === undefined ? bytes : new TextEncoder().encode(text);
}

/** Options of {@link decodeText}. */
export interface DecodeTextOptions {
  /**
   * Replace invalid bytes with U+FFFD instead of throwing. For formats such as PEM, whose parser rejects that
   * character in data and ignores it in comments.
   */
  readonly lossy?: boolean;
}

/**
 * Decodes a text file in UTF-8 or UTF-16, with or without a byte order mark. CRLF and CR become LF.
 *
 * @throws TextEncodingError if the file is in another encoding or contains NUL bytes.
 */
export function decodeText(bytes: Uint8Array, options: DecodeTextOptions = {}): string {
  const utf8 = toUtf8(bytes);
  const lines = withLineFeeds(utf8);
  const text = options.lossy === true ? new TextDecoder().decode(lines) : decodeStrictly(lines, "utf-8");
  if (text === undefined || (options.lossy !== true && text.includes("\0"))) throw locateInvalidBytes(utf8);
  return text;
}

/** Turns CRLF and CR into LF. Replacing them in the text would take tens of bytes for each. */
function withLineFeeds(utf8: Uint8Array): Uint8Array {
  if (!utf8.includes(0x0d)) return utf8;
  const result = new Uint8Array(utf8.length);
  let length = 0;
  for (let at = 0; at < utf8.length; at++) {
    if (utf8[at] !== 0x0d) result[length++] = utf8[at]!;
    else if (utf8[at + 1] !== 0x0a) result[length++] = 0x0a;
  }
  return result.subarray(0, length);
}

/** Without a byte order mark, an ASCII first character shows the byte order, as in YAML 1.2 section 5.2. */
function detectUtf16([first, second]: Uint8Array): string | undefined {
  if (first === undefined || second === undefined) return undefined;
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return "utf-16le";
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return "utf-16be";
  return undefined;
}

function decodeStrictly(bytes: Uint8Array, encoding: string): string | undefined {
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    return undefined;
  }
}

function locateInvalidBytes(bytes: Uint8Array): TextEncodingError {
  const advice = "save the file as UTF-8";
  for (let line = 1, start = 0; ; line++) {
    const end = bytes.indexOf(0x0a, start);
    const content = bytes.subarray(start, end === -1 ? undefined : end);
    if (content.includes(0))
      return new TextEncodingError(line, `NUL byte (binary data, or damaged UTF-16); ${advice}`);
    if (end === -1 || decodeStrictly(content, "utf-8") === undefined)
      return new TextEncodingError(line, `invalid UTF-8 (possibly Latin-1 or Windows-1252); ${advice}`);
    start = end + 1;
  }
}
