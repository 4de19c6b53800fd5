/**
 * Returned by the functions in this file for unexpected input. They skip over complete JSON whose quotes and braces are
 * known to be balanced, and otherwise return the offset at which they stopped.
 */
export const unsure = -1;
/** What `skipToKey` returns at the end of the object. */
export const noKey = -2;

const quote = 0x22;
const backslash = 0x5c;
const comma = 0x2c;
const colon = 0x3a;
const closeBrace = 0x7d;
const closeBracket = 0x5d;
/** Beyond this length, a native search for the next quote is faster than a loop. */
const shortStringBytes = 64;

/** RFC 8259 §2. */
export const isWhiteSpace = (byte: number): boolean =>
  byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09;

/** Returns the offset just after the opening quote of the object's next key, or `noKey`. */
export function skipToKey(bytes: Uint8Array, from: number): number {
  let at = from;
  while (isWhiteSpace(bytes[at] as number) || bytes[at] === comma) at++;
  if (bytes[at] === quote) return at + 1;
  return bytes[at] === closeBrace ? noKey : unsure;
}

/** Given the offset of a key's closing quote, returns the offset of its value. */
export function skipToValue(bytes: Uint8Array, from: number): number {
  let at = from + 1;
  while (isWhiteSpace(bytes[at] as number)) at++;
  if (bytes[at++] !== colon) return unsure;
  while (isWhiteSpace(bytes[at] as number)) at++;
  return at;
}

/** Returns the offset of a string's closing quote. The string must be ASCII without escapes. */
export function endOfPlainText(bytes: Uint8Array, from: number): number {
  for (let at = from; at < bytes.length; at++) {
    const byte = bytes[at] as number;
    if (byte === quote) return at;
    if (byte === backslash || byte > 0x7e || byte < 0x20) return unsure;
  }
  return unsure;
}

/** Given the offset of a value, returns the offset just after it. */
export function skipValue(bytes: Uint8Array, from: number): number {
  let depth = 0;
  for (let at = from; at < bytes.length; at++) {
    const byte = bytes[at] as number;
    if (byte === quote) {
      at = endOfString(bytes, at + 1);
      if (at === unsure) return unsure;
      if (depth === 0) return at + 1;
    } else if (byte === 0x7b || byte === 0x5b) {
      depth++;
    } else if (byte === closeBrace || byte === closeBracket) {
      // The end of the enclosing container also ends a number, true, false or null.
      if (depth === 0) return at;
      if (--depth === 0) return at + 1;
    } else if (byte === comma && depth === 0) {
      return at;
    }
  }
  return unsure;
}

/** Returns the offset of the closing quote of the string whose text starts at `from`. */
function endOfString(bytes: Uint8Array, from: number): number {
  for (let at = from, searchAt = from + shortStringBytes; at < bytes.length; at++) {
    if (at > searchAt) {
      const quoteAt = bytes.indexOf(quote, at);
      if (quoteAt < 0) return unsure;
      // Only the backslashes right before that quote decide whether it is escaped.
      let runAt = quoteAt;
      while (runAt > at && bytes[runAt - 1] === backslash) runAt--;
      at = runAt;
      searchAt = quoteAt + shortStringBytes;
    }
    if (bytes[at] === quote) return at;
    if (bytes[at] === backslash) at++;
  }
  return unsure;
}

/** Whether the bytes at `from` start with `text`. */
export function isText(bytes: Uint8Array, from: number, text: Uint8Array): boolean {
  for (let at = 0; at < text.length; at++) if (bytes[from + at] !== text[at]) return false;
  return true;
}

interface Member {
  /** The end of the previous member, or the offset just inside the opening brace. */
  readonly start: number;
  readonly isFirst: boolean;
  readonly value: number;
}

/**
 * Finds a member of an object, starting just inside its opening brace. Returns `undefined` for unexpected input.
 *
 * @param name the key and its closing quote
 */
export function memberOf(bytes: Uint8Array, from: number, name: Uint8Array): Member | "none" | undefined {
  for (let at = from; ;) {
    const key = skipToKey(bytes, at);
    if (key === noKey) return "none";
    const keyEnd = key === unsure ? unsure : endOfPlainText(bytes, key);
    const value = keyEnd === unsure ? unsure : skipToValue(bytes, keyEnd);
    if (value === unsure) return undefined;
    if (isText(bytes, key, name)) return { start: at, isFirst: at === from, value };
    at = skipValue(bytes, value);
    if (at === unsure) return undefined;
  }
}
