import { concatenate, octetsKey } from "../message/octets.ts";
import { readEntries, type ZoneEntry } from "./zone-text.ts";

/** The fast path for simple lines of a master file. */
export interface LineParser {
  /**
   * Parses an entry that is a single line of plain words.
   *
   * @returns false if the line needs the full parser, in which case the splitter yields it as an entry
   */
  parseSimpleLine(
    octets: Uint8Array,
    line: { readonly start: number; readonly end: number; readonly number: number },
  ): boolean;
}

const kind = { word: 0, blank: 1, newline: 2, comment: 3, special: 4 } as const;
/** Quotes, parentheses, escapes, `$` and non-ASCII bytes need the full parser. */
const kinds: Uint8Array = Uint8Array.from({ length: 256 }, (_, octet) => {
  if (octet === 0x0a) return kind.newline;
  if (octet === 0x20 || octet === 0x09 || octet === 0x0d) return kind.blank;
  if (octet === 0x3b) return kind.comment;
  return octet > 0x20 && octet < 0x7f && !'"()\\$'.includes(String.fromCharCode(octet))
    ? kind.word
    : kind.special;
});
/** Longer than any valid record. An entry of this size has an unclosed parenthesis. */
const entryBytesMax = 1 << 20;

const tooLong = "the line is over 1 MiB long; check that this is a zone file";

const newline = 0x0a;
const quote = 0x22;
const backslash = 0x5c;

/** Splits a master file into entries, regardless of chunk boundaries. */
export class EntrySplitter {
  readonly #parser: LineParser;
  readonly #decoder = new TextDecoder("utf-8", { ignoreBOM: true });
  readonly #lineRange = { start: 0, end: 0, number: 1 };
  #rest = new Uint8Array();
  #line: number;
  #isStopped = false;

  constructor(parser: LineParser, firstLine: number) {
    this.#parser = parser;
    this.#line = firstLine;
  }

  /** Passes simple lines to the fast path and yields the other entries, in order. The last newline is optional. */
  *cut(piece: Uint8Array, isLast: boolean): Generator<ZoneEntry> {
    if (this.#isStopped) return;
    const octets = this.#rest.length === 0 ? piece : concatenate([this.#rest, piece]);
    let at = this.#parseSimpleLines(octets, 0);
    while (at < octets.length) {
      let end = endOfEntry(octets, at);
      if (end < 0) {
        if (!isLast && octets.length - at < entryBytesMax) break;
        end = octets.length;
        this.#isStopped = true;
      }
      const line = this.#line;
      yield* readEntries(this.#textOf(octets.subarray(at, end)), line);
      // Reported only if the line has no other error, such as an unclosed parenthesis.
      if (this.#isStopped && !isLast)
        yield { line, continued: false, tokens: [], problem: { line, message: tooLong } };
      for (; at < end; at++) if (octets[at] === newline) this.#line++;
      at = this.#parseSimpleLines(octets, end);
    }
    this.#rest = new Uint8Array(octets.subarray(at));
  }

  /** Returns the offset of the first line that the fast path does not handle. */
  #parseSimpleLines(octets: Uint8Array, start: number): number {
    const lineRange = this.#lineRange;
    for (let at = start; ;) {
      let end = at;
      while (end < octets.length && kinds[octets[end]!]! < kind.newline) end++;
      if (end === octets.length || octets[end] !== newline) return at;
      lineRange.start = at;
      lineRange.end = end;
      lineRange.number = this.#line;
      if (!this.#parser.parseSimpleLine(octets, lineRange)) return at;
      this.#line++;
      at = end + 1;
    }
  }

  /** One character per byte. The decoder is faster, but does that only for ASCII. */
  #textOf(octets: Uint8Array): string {
    const text = this.#decoder.decode(octets);
    return /[\u0080-\uffff]/.test(text) ? octetsKey(octets) : text;
  }
}

/** Returns the offset after the newline that ends an entry, or -1 if the entry is incomplete. */
function endOfEntry(octets: Uint8Array, start: number): number {
  let depth = 0;
  for (let at = start; at < octets.length; at++) {
    switch (octets[at]) {
      case newline:
        if (depth === 0) return at + 1;
        break;
      case 0x3b:
        while (at + 1 < octets.length && octets[at + 1] !== newline) at++;
        break;
      case 0x28:
        depth++;
        break;
      case 0x29:
        depth = Math.max(0, depth - 1);
        break;
      case backslash:
        if (octets[at + 1] !== newline) at++;
        break;
      case quote:
        at = endOfQuoted(octets, at + 1);
        break;
      case undefined:
      default:
        break;
    }
  }
  return -1;
}

/** Returns the offset of the closing quote. An unterminated string ends with its line. */
function endOfQuoted(octets: Uint8Array, start: number): number {
  for (let at = start; at < octets.length; at++) {
    if (octets[at] === quote) return at;
    if (octets[at] === newline) return at - 1;
    if (octets[at] === backslash) at++;
  }
  return octets.length;
}
