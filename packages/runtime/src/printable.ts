/** Control characters except tab, which include ESC and CSI; bidirectional controls; and Unicode line breaks. */
const unsafe = /(?!\t)[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}]/gu;

/**
 * Makes text safe to show in a terminal or a browser by replacing each unsafe character with its `\uXXXX` escape. Line feeds are
 * escaped too, so that text from an object cannot forge a line of output.
 */
export function printable(text: string): string {
  return text.replaceAll(unsafe, (found) => `\\u${found.charCodeAt(0).toString(16).padStart(4, "0")}`);
}
