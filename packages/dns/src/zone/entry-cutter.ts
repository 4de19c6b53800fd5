import { concatenate } from "../message/octets.ts";
import { octetsKey } from "./wire-set.ts";
import { readEntries, type ZoneEntry } from "./zone-text.ts";

/** The fast path for simple lines of a master file. */
export interface LineTaker {
  /**
   * An entry that is one line of plain words.
   *
   * @returns false where it is more than that can be read from; the cutter then yields it as an entry
   */
  takeLine(
    octets: Uint8Array,
    line: { readonly start: number; readonly end: number; readonly number: number },
  ): boolean;
}

const kind = { word: 0, blank: 1, newline: 2, comment: 3, special: 4 } as const;
/** Quotes, parentheses, escapes and what is not ASCII need the careful reader; so does `$` at the start. */
const kinds: Uint8Array = Uint8Array.from({ length: 256 }, (_, octet) => {
  if (octet === 0x0a) return kind.newline;
  if (octet === 0x20 || octet === 0x09 || octet === 0x0d) return kind.blank;
  if (octet === 0x3b) return kind.comment;
  return octet > 0x20 && octet < 0x7f && !'"()\\$'.includes(String.fromCharCode(octet))
    ? kind.word
    : kind.special;
});
/** An entry longer than any record can be is one whose parenthesis is not closed. */
const entryOctetsMax = 1 << 20;

const tooLong = "the line is over 1 MiB long; check that this is a zone file";

const newline = 0x0a;
const quote = 0x22;
const backslash = 0x5c;

/** Cuts the octets of a master file into entries, whatever pieces they come in. */
export class EntryCutter {
  readonly #taker: LineTaker;
  readonly #decoder = new TextDecoder("utf-8", { ignoreBOM: true });
  readonly #place = { start: 0, end: 0, number: 1 };
  #rest = new Uint8Array();
  #line: number;
  #isStopped = false;

  constructor(taker: LineTaker, firstLine: number) {
    this.#taker = taker;
    this.#line = firstLine;
  }

  /** Passes simple lines to the taker and yields the other entries, in order. The last line may lack its end. */
  *cut(piece: Uint8Array, isLast: boolean): Generator<ZoneEntry> {
    if (this.#isStopped) return;
    const octets = this.#rest.length === 0 ? piece : concatenate([this.#rest, piece]);
    let at = this.#takeLines(octets, 0);
    while (at < octets.length) {
      let end = endOfEntry(octets, at);
      if (end < 0) {
        if (!isLast && octets.length - at < entryOctetsMax) break;
        end = octets.length;
        this.#isStopped = true;
      }
      const line = this.#line;
      yield* readEntries(this.#textOf(octets.subarray(at, end)), line);
      // Reported only if the line has no other error, such as an unclosed parenthesis.
      if (this.#isStopped && !isLast)
        yield { line, continued: false, tokens: [], problem: { line, message: tooLong } };
      for (; at < end; at++) if (octets[at] === newline) this.#line++;
      at = this.#takeLines(octets, end);
    }
    this.#rest = new Uint8Array(octets.subarray(at));
  }

  /** Returns the start of the first line that the taker does not take. */
  #takeLines(octets: Uint8Array, start: number): number {
    const place = this.#place;
    for (let at = start; ;) {
      let end = at;
      while (end < octets.length && kinds[octets[end]!]! < kind.newline) end++;
      if (end === octets.length || octets[end] !== newline) return at;
      place.start = at;
      place.end = end;
      place.number = this.#line;
      if (!this.#taker.takeLine(octets, place)) return at;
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

/** The offset behind the newline that ends an entry, or -1 where that is still to come. */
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

/** The offset of the closing quote; a quoted text ends on its line, closed or not. */
function endOfQuoted(octets: Uint8Array, start: number): number {
  for (let at = start; at < octets.length; at++) {
    if (octets[at] === quote) return at;
    if (octets[at] === newline) return at - 1;
    if (octets[at] === backslash) at++;
  }
  return octets.length;
}
