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

/** RFC 8259 §2. */
export const isWhiteSpace = (octet: number): boolean =>
  octet === 0x20 || octet === 0x0a || octet === 0x0d || octet === 0x09;

/** Returns the offset just after the opening quote of the object's next key, or `noKey`. */
export function skipToKey(octets: Uint8Array, from: number): number {
  let at = from;
  while (isWhiteSpace(octets[at] as number) || octets[at] === comma) at++;
  if (octets[at] === quote) return at + 1;
  return octets[at] === closeBrace ? noKey : unsure;
}

/** Given the offset of a key's closing quote, returns the offset of its value. */
export function skipToValue(octets: Uint8Array, from: number): number {
  let at = from + 1;
  while (isWhiteSpace(octets[at] as number)) at++;
  if (octets[at++] !== colon) return unsure;
  while (isWhiteSpace(octets[at] as number)) at++;
  return at;
}

/** Returns the offset of a string's closing quote. The string must be ASCII without escapes. */
export function endOfPlainText(octets: Uint8Array, from: number): number {
  for (let at = from; at < octets.length; at++) {
    const octet = octets[at] as number;
    if (octet === quote) return at;
    if (octet === backslash || octet > 0x7e || octet < 0x20) return unsure;
  }
  return unsure;
}

/** Given the offset of a value, returns the offset just after it. */
export function skipValue(octets: Uint8Array, from: number): number {
  let depth = 0;
  for (let at = from; at < octets.length; at++) {
    const octet = octets[at] as number;
    if (octet === quote) {
      for (at++; octets[at] !== quote; at++) {
        if (octets[at] === backslash) at++;
        if (at >= octets.length) return unsure;
      }
      if (depth === 0) return at + 1;
    } else if (octet === 0x7b || octet === 0x5b) {
      depth++;
    } else if (octet === closeBrace || octet === closeBracket) {
      // The end of the enclosing container also ends a number, true, false or null.
      if (depth === 0) return at;
      if (--depth === 0) return at + 1;
    } else if (octet === comma && depth === 0) {
      return at;
    }
  }
  return unsure;
}

/** Whether the bytes at `from` start with `text`. */
export function isText(octets: Uint8Array, from: number, text: Uint8Array): boolean {
  for (let at = 0; at < text.length; at++) if (octets[from + at] !== text[at]) return false;
  return true;
}
