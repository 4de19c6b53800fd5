/** Control characters except tab, which include ESC and CSI; bidirectional controls; and Unicode line breaks. */
const unsafe = /(?!\t)[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}]/gu;

/**
 * Makes text safe to write to a terminal by replacing each unsafe character with its `\uXXXX` escape. Line feeds are
 * escaped too, so that text from an object cannot forge a line of output.
 */
export function printable(text: string): string {
  return text.replaceAll(unsafe, (found) => `\\u${found.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/** Indented JSON, line by line. `printable` changes no value in it, because its escapes are JSON's. */
export function jsonLines(value: unknown): readonly string[] {
  return JSON.stringify(value, undefined, 2).split("\n");
}
