import { octetsToText, type TextToken } from "../message/rdata-text.ts";

/** One entry of a master file: a line, or several that parentheses join. */
export interface ZoneEntry {
  readonly line: number;
  /** Whether the entry starts with whitespace, and so inherits the previous owner. */
  readonly continued: boolean;
  readonly tokens: TextToken[];
  /** The first syntax error. The tokens are then incomplete. */
  problem?: ZoneFileProblem;
  /** The first non-ASCII character outside quotes; U+FFFD if it is not UTF-8. */
  nonAscii?: string | undefined;
}

/** An error or warning in a zone file, with its location. */
export interface ZoneFileProblem {
  /** The included file that the line is in. Absent for the zone file itself. */
  readonly file?: string;
  /** The 1-based line number, or 0 if the problem concerns the whole file. */
  readonly line: number;
  /** A one-line message that describes the problem and how to fix it. */
  readonly message: string;
}

/** DOS tools end text files with Ctrl-Z. */
const controlZ = "\x1a";
const endsWord = Uint8Array.from({ length: 256 }, (_, code) =>
  Number(` \t\r\n;()"${controlZ}`.includes(String.fromCharCode(code))),
);
/** Left in the middle of a file by concatenation. */
const byteOrderMark = "\xef\xbb\xbf";

/**
 * Tokenizes a master file (RFC 1035 §5.1) into entries. Drops comments, joins lines in parentheses, and keeps quoted
 * and escaped text in one token.
 *
 * @param text one character per byte of the file
 */
export function* readEntries(text: string, firstLine: number): Generator<ZoneEntry> {
  const needsEscapes = /[\x80-\xff]|\\[\t\r\n]/.test(text);
  let line = firstLine;
  let at = text.startsWith(byteOrderMark) ? byteOrderMark.length : 0;
  let depth = 0;
  let openedAt = 0;
  let entry: ZoneEntry = { line, continued: isBlank(text[at]), tokens: [] };
  while (at < text.length) {
    const character = text[at]!;
    if (character === "\n") {
      at++;
      line++;
      if (depth > 0) continue;
      if (entry.tokens.length > 0 || entry.problem !== undefined) yield entry;
      entry = { line, continued: isBlank(text[at]), tokens: [] };
    } else if (character === ";") {
      while (at < text.length && text[at] !== "\n") at++;
    } else if (isBlank(character) || character === "\r" || character === controlZ) {
      at++;
    } else if (character === "(") {
      if (depth++ === 0) openedAt = line;
      at++;
    } else if (character === ")") {
      if (depth === 0) entry.problem ??= { line, message: "unmatched ); remove it or add the opening (" };
      depth = Math.max(0, depth - 1);
      at++;
    } else if (character === '"') {
      const start = at + 1;
      const startLine = line;
      for (at = start; at < text.length && text[at] !== '"' && text[at] !== "\n"; at++)
        if (text[at] === "\\" && text[++at] === "\n") line++;
      if (text[at] === '"') {
        const word = text.slice(start, at++);
        entry.tokens.push({ text: needsEscapes ? escapeBytes(word) : word, quoted: true });
      } else {
        const message = 'unterminated quoted string; add the closing "';
        entry.problem ??= { line: startLine, message };
      }
    } else {
      const start = at;
      while (at < text.length && endsWord[text.charCodeAt(at)] !== 1)
        at += text[at] === "\\" && text[at + 1] !== "\n" ? 2 : 1;
      const word = text.slice(start, at);
      if (needsEscapes) entry.nonAscii ??= /\P{ASCII}/u.exec(decoder.decode(bytesOf(word)))?.[0];
      entry.tokens.push({ text: needsEscapes ? escapeBytes(word) : word, quoted: false });
    }
  }
  if (depth > 0) entry.problem ??= { line: openedAt, message: "unmatched (; add ) after the last field" };
  if (entry.tokens.length > 0 || entry.problem !== undefined) yield entry;
}

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/**
 * Rewrites non-ASCII bytes and escaped control characters as `\DDD`, so that they are served unchanged in any encoding.
 * Unicode spaces stay characters: names reject those, and in a name they are a copy-and-paste accident.
 */
function escapeBytes(word: string): string {
  return word.replace(/\\?([\x80-\xff]+)|\\([\t\r\n])|\\./g, (match, run?: string, control?: string) => {
    const raw = run ?? control;
    if (raw === undefined) return match;
    const decoded = decoder.decode(bytesOf(raw));
    return run !== undefined && /^[\s\u200b]+$/.test(decoded) ? decoded : octetsToText(bytesOf(raw));
  });
}

function bytesOf(text: string): Uint8Array {
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}

function isBlank(character: string | undefined): boolean {
  return character === " " || character === "\t";
}
