import { DnsError, dnsErrorText } from "../dns-error.ts";
import { classFromText, isTypeText, typeFromText } from "../message/codes.ts";
import { rdataFromTokens } from "../message/rdata.ts";
import { octetsFromText, type TextToken } from "../message/rdata-text.ts";
import {
  typeA,
  typeCname,
  typeMx,
  typeNs,
  typeNxt,
  typeSoa,
  typeSrv,
  typeWks,
} from "../message/type-numbers.ts";
import { equalNames, foldName, nameFromText, nameOctetsMax, nameToText, type Name } from "../name/name.ts";
import type { LineParser } from "./entry-splitter.ts";
import { explainEntryError, explainNonAscii, explainUnknownType, notZoneData } from "./entry-hints.ts";
import type { ExpansionBudget } from "./expansion-budget.ts";
import { GenerateDirective } from "./generate-directive.ts";
import type { ZoneFileReport } from "./zone-file-report.ts";
import type { ZoneEntry, ZoneFileProblem } from "./zone-text.ts";

/** A record of a master file. The object is reused for the next record. */
export interface FileRecord {
  line: number;
  /** Lowercase. Consecutive records with the same owner share the same object. */
  owner: Name;
  type: number;
  /** `undefined` if the record has no TTL and none is inherited. */
  ttl: number | undefined;
  rdata: Uint8Array;
}

export interface FileRecordSink {
  record(record: FileRecord): void;
}

export interface Include {
  readonly line: number;
  readonly name: string;
}

/** Expands a directive step by step. The caller reads each yielded file, and may pause when `undefined` is yielded. */
export type Expansion = Generator<Include | undefined, void>;

interface RecordFields {
  readonly ttl: number | undefined;
  readonly type: number;
  readonly data: readonly TextToken[];
}

const ttlMax = 0x7fff_ffff;
/** Types whose last field is a host name. */
const targetTypes: ReadonlySet<number> = new Set([typeCname, typeMx, typeNs, typeSrv]);
/** Windows DNS scavenges dynamic records by it. It is not part of the record. */
const windowsAgingTimestamp = /^\[AGE:\d+\]$/i;
const secondsPerUnit: Readonly<Record<string, number>> = { s: 1, m: 60, h: 3_600, d: 86_400, w: 604_800 };

/** Parses master file entries into records, filling in the owner and TTL where they are omitted. */
export class FileRecordReader implements LineParser {
  readonly #report: ZoneFileReport;
  readonly #budget: ExpansionBudget;
  readonly #sink: FileRecordSink;
  readonly #record: FileRecord = {
    line: 0,
    owner: new Uint8Array(),
    type: 0,
    ttl: undefined,
    rdata: new Uint8Array(),
  };
  readonly #words: Int32Array = new Int32Array(10);
  readonly #name: Uint8Array = new Uint8Array(nameOctetsMax + 1);
  /** The origin that the first SOA must have, if one was given. Cleared at that SOA. */
  #expectedApex: Name | undefined;
  #origin: Name | undefined;
  #foldedOrigin: Name | undefined;
  /** Lower case, with a leading dot and no trailing one. */
  #originSuffix = "";
  #owner: Name | undefined;
  /** From `$TTL`, or from the minimum of an SOA that had no TTL. */
  #defaultTtl: number | undefined;
  /** The last explicit TTL, which applies while there is no default (RFC 1035 §5.1). */
  #lastTtl: number | undefined;
  /** The last owner or `$ORIGIN` that seemed to lack its trailing dot. */
  #missingDot: ZoneFileProblem | undefined;
  #isAtFileStart = true;
  #isAfterError = false;

  constructor(options: {
    readonly origin: Name | undefined;
    readonly report: ZoneFileReport;
    readonly budget: ExpansionBudget;
    readonly onRecord: FileRecordSink;
  }) {
    this.#report = options.report;
    this.#budget = options.budget;
    this.#sink = options.onRecord;
    this.#expectedApex = options.origin;
    this.#setOrigin(options.origin);
  }

  /** Fast path for the most common line of large files: `name [ttl] [IN] A address`, without quotes or escapes. */
  parseSimpleLine(
    octets: Uint8Array,
    line: { readonly start: number; readonly end: number; readonly number: number },
  ): boolean {
    const words = this.#words;
    const { start, end } = line;
    let count = 0;
    for (let at = start; at < end;) {
      while (at < end && isBlank(octets[at]!)) at++;
      if (at === end) break;
      if (count === words.length) return false;
      words[count++] = at;
      while (at < end && !isBlank(octets[at]!)) at++;
      words[count++] = at;
    }
    if (count === 0) return true;
    let index = isBlank(octets[start]!) ? 0 : 2;
    let ttl: number | undefined;
    if (index < count && isDigit(octets[words[index]!]!)) {
      ttl = readNumber(octets, words[index]!, words[index + 1]!);
      if (ttl < 0) return false;
      index += 2;
    }
    if (index < count && isWord(octets, words[index]!, words[index + 1]!, "IN")) index += 2;
    if (index + 4 !== count || !isWord(octets, words[index]!, words[index + 1]!, "A")) return false;
    if (isBlank(octets[start]!) ? this.#owner === undefined : !this.#readOwner(octets, words[0]!, words[1]!))
      return false;
    const rdata = new Uint8Array(4);
    if (!readAddress(octets, { start: words[index + 2]!, end: words[index + 3]! }, rdata)) return false;
    const record = this.#record;
    record.line = line.number;
    record.owner = this.#owner!;
    record.type = typeA;
    record.rdata = rdata;
    this.#emit(ttl);
    return true;
  }

  /** Reads any entry. `$INCLUDE` and `$GENERATE` take effect when the returned expansion is iterated. */
  take(entry: ZoneEntry): Expansion | undefined {
    const { line, tokens, problem } = entry;
    const isDirective = tokens[0]?.quoted === false && tokens[0].text.startsWith("$");
    const fatal = notZoneData(entry, this.#isAtFileStart && !isDirective);
    if (fatal !== undefined) this.#report.abort({ line, message: fatal });
    else if (problem !== undefined) this.#report.error(problem);
    this.#isAtFileStart = false;
    if (fatal !== undefined || problem !== undefined) {
      if (!entry.continued) this.#owner = undefined;
      this.#isAfterError = true;
      return undefined;
    }
    try {
      if (isDirective) return this.#readDirective(entry);
      this.#readRecord(entry);
      this.#isAfterError = false;
    } catch (error) {
      const message = explainEntryError(entry, dnsErrorText(error));
      // Indented lines after an error are correct if they only lack its owner, or are the rest of its data.
      const isConsequence =
        this.#isAfterError &&
        entry.continued &&
        (this.#owner === undefined || !tokens.some(({ text }) => isTypeText(text)));
      if (!isConsequence) this.#report.error({ line, message });
      this.#isAfterError = true;
    }
    return undefined;
  }

  #readRecord(entry: ZoneEntry): void {
    const { line, tokens, continued } = entry;
    // dig prints the TSIG record of each message of a signed transfer.
    if (tokens[3]?.text === "TSIG" && tokens[2]!.text === "ANY") return;
    if (!continued) {
      const previous = this.#owner;
      this.#owner = undefined;
      const owner = foldName(this.#nameOf(tokens[0]!.text, line));
      this.#owner = previous !== undefined && equalNames(previous, owner) ? previous : owner;
    }
    if (this.#owner === undefined)
      throw bad("the first record has no owner name; start the line with a name");
    this.#addRecord(line, this.#owner, readFields(tokens, continued ? 0 : 1));
    if (entry.nonAscii !== undefined)
      this.#report.warn("non-ascii", { line, message: explainNonAscii(entry.nonAscii) });
  }

  #addRecord(line: number, owner: Name, { ttl, type, data }: RecordFields): void {
    const isGeneric = data[0]?.text === "\\#";
    const hasUnits = type === typeSoa && !isGeneric;
    const rdata = rdataFromTokens(type, hasUnits ? data.map(soaToken) : data, this.#origin);
    if ((type === typeWks || type === typeNxt) && !isGeneric) {
      const excess = this.#budget.bitmap(rdata.length);
      if (excess !== undefined) return this.#report.abort({ line, message: excess });
    }
    if (targetTypes.has(type)) this.#checkTrailingDot(data.at(-1)!.text, line);
    if (type === typeSoa) {
      const apex = this.#expectedApex;
      this.#expectedApex = undefined;
      if (apex !== undefined && this.#missingDot !== undefined && !equalNames(apex, owner))
        this.#report.abort(this.#missingDot);
      if ((ttl ?? this.#defaultTtl ?? this.#lastTtl) === undefined)
        this.#defaultTtl = new DataView(rdata.buffer, rdata.byteOffset).getUint32(rdata.length - 4);
    }
    const record = this.#record;
    record.line = line;
    record.owner = owner;
    record.type = type;
    record.rdata = rdata;
    this.#emit(ttl);
  }

  #emit(ttl: number | undefined): void {
    const record = this.#record;
    record.ttl = ttl ?? this.#defaultTtl ?? this.#lastTtl;
    this.#sink.record(record);
    if (ttl !== undefined) this.#lastTtl = ttl;
    this.#isAtFileStart = false;
  }

  #readDirective({ line, tokens }: ZoneEntry): Expansion | undefined {
    const [directive, value, extra] = tokens.map(({ text }) => text);
    switch (directive!.toUpperCase()) {
      case "$ORIGIN":
        if (value === undefined) throw bad("$ORIGIN needs a name");
        this.#setOrigin(this.#nameOf(value, line));
        return undefined;
      case "$TTL": {
        const seconds = secondsFromText(value ?? "");
        if (seconds === undefined || seconds > ttlMax) throw bad("$TTL needs a time such as 300 or 5m");
        this.#defaultTtl = seconds;
        if (extra !== undefined)
          this.#report.warn("ttl", {
            line,
            message: `the text after $TTL ${value} is ignored; write one time, such as 1h30m`,
          });
        return undefined;
      }
      case "$INCLUDE": {
        if (value === undefined || tokens.length > 3)
          throw bad("$INCLUDE takes FILE [ORIGIN]; quote a file name that has spaces");
        // The tokenizer escapes UTF-8 sequences. Other backslashes may be Windows path separators.
        const isEscaped = /\\(19[4-9]|2[0-4]\d)\\1\d\d/.test(value);
        const name = isEscaped ? new TextDecoder().decode(octetsFromText(value)) : value;
        return this.#include({ line, name }, extra === undefined ? this.#origin : this.#nameOf(extra, line));
      }
      case "$GENERATE": {
        if (value === undefined || extra === undefined)
          throw bad("$GENERATE takes START-STOP[/STEP] NAME [TTL] [CLASS] TYPE DATA");
        const fields = readFields(tokens, 3);
        return this.#generate(line, new GenerateDirective(value, extra, fields.data), fields);
      }
      default:
        throw bad(`unknown directive ${directive}; use $ORIGIN, $TTL, $INCLUDE or $GENERATE`);
    }
  }

  /** The origin and owner are restored afterwards (RFC 1035 §5.1). The TTL is not, as in BIND. */
  *#include(include: Include, origin: Name | undefined): Expansion {
    const [outerOrigin, outerOwner] = [this.#origin, this.#owner];
    this.#setOrigin(origin);
    this.#isAtFileStart = true;
    yield include;
    this.#isAtFileStart = false;
    this.#setOrigin(outerOrigin);
    this.#owner = outerOwner;
  }

  *#generate(line: number, directive: GenerateDirective, { ttl, type }: RecordFields): Expansion {
    const excess = this.#budget.generate(directive);
    if (excess !== undefined) return this.#report.abort({ line, message: `$GENERATE: ${excess}` });
    try {
      let owner: Name | undefined;
      for (const record of directive.records()) {
        const name = foldName(this.#nameOf(record.owner, line));
        if (owner === undefined || !equalNames(owner, name)) owner = name;
        this.#addRecord(line, owner, { ttl, type, data: record.data });
        if (this.#report.isAborted) return;
        yield;
      }
    } catch (error) {
      this.#report.error({ line, message: dnsErrorText(error) });
    }
  }

  #setOrigin(origin: Name | undefined): void {
    this.#origin = origin;
    this.#foldedOrigin = origin === undefined ? undefined : foldName(origin);
    this.#originSuffix = this.#foldedOrigin === undefined ? "" : `.${nameToText(this.#foldedOrigin)}`;
  }

  #nameOf(text: string, line: number): Name {
    if (this.#origin === undefined && !endsWithDot(text)) {
      const message = `${JSON.stringify(text)} is a relative name, but no origin is set; add $ORIGIN or end the name with a dot`;
      // Every following name would fail in the same way.
      this.#report.abort({ line, message });
    }
    if (text.startsWith("\\052.")) {
      const message =
        "\\052 is the digit 4 in a zone file; if it is Route 53's octal escape for a wildcard, write *";
      this.#report.warn("escape", { line, message });
    }
    this.#missingDot = this.#checkTrailingDot(text, line) ?? this.#missingDot;
    // A quoted name may have spaces.
    return nameFromText(text.includes(" ") ? text.replace(/\\? /g, "\\032") : text, this.#origin);
  }

  /** Warns about a relative name that ends with the origin. */
  #checkTrailingDot(text: string, line: number): ZoneFileProblem | undefined {
    const suffix = this.#originSuffix;
    if (suffix.length <= 2 || text.length < suffix.length - 1) return undefined;
    if (!`.${text}`.toLowerCase().endsWith(suffix)) return undefined;
    const problem = {
      line,
      message: `"${text}" has no trailing dot, so it means ${text}${suffix}; write "${text}."`,
    };
    this.#report.warn("missing-dot", problem);
    return problem;
  }

  /** Parses an owner name without escapes into `#owner`. Returns false if it needs the full parser. */
  #readOwner(octets: Uint8Array, start: number, end: number): boolean {
    const name = this.#name;
    if (octets[start] === 0x40) return false;
    let labelAt = 0;
    let at = 1;
    for (let from = start; from < end; from++) {
      const octet = octets[from]!;
      if (octet === 0x2e) {
        const length = at - labelAt - 1;
        if (length === 0 || length > 63) return false;
        name[labelAt] = length;
        labelAt = at++;
      } else {
        name[at++] = octet >= 0x41 && octet <= 0x5a ? octet | 0x20 : octet;
      }
      if (at >= nameOctetsMax) return false;
    }
    const isAbsolute = octets[end - 1] === 0x2e;
    if (!isAbsolute) {
      const length = at - labelAt - 1;
      if (length > 63) return false;
      name[labelAt] = length;
      labelAt = at;
    }
    let length = labelAt;
    if (isAbsolute) name[length++] = 0;
    else {
      const origin = this.#foldedOrigin;
      if (origin === undefined || length + origin.length > nameOctetsMax) return false;
      if (repeatsOrigin(name, length, origin)) return false;
      name.set(origin, length);
      length += origin.length;
    }
    this.#owner = this.#sameOwner(name, length);
    return true;
  }

  /** Returns the previous owner if the name is the same, otherwise a copy of the name. */
  #sameOwner(name: Name, length: number): Name {
    const owner = this.#owner;
    if (owner?.length === length) {
      let at = 0;
      while (at < length && owner[at] === name[at]) at++;
      if (at === length) return owner;
    }
    return name.slice(0, length);
  }
}

/** Reads `[TTL] [CLASS] TYPE DATA`, with TTL and class in either order. */
function readFields(tokens: readonly TextToken[], start: number): RecordFields {
  let index = start;
  let ttl: number | undefined;
  let classSeen = false;
  for (; index < tokens.length; index++) {
    const { text } = tokens[index]!;
    if (isTypeText(text)) return { ttl, type: typeFromText(text), data: tokens.slice(index + 1) };
    const recordClass = classFromText(text);
    const seconds = secondsFromText(text);
    if (ttl === undefined && seconds !== undefined) {
      if (seconds > ttlMax) throw bad(`TTL ${text} exceeds the maximum of ${ttlMax} seconds`);
      ttl = seconds;
    } else if (!classSeen && recordClass !== undefined) {
      if (recordClass !== 1) throw bad(`class ${text} is not supported; write IN or omit the class`);
      classSeen = true;
    } else if (!windowsAgingTimestamp.test(text)) {
      break;
    }
  }
  if (index === tokens.length) throw bad("the record has no type; write it as NAME TTL TYPE DATA");
  throw bad(explainUnknownType(tokens, index, start === 0));
}

/** Whether the first `length` octets of a name end with the labels of the origin. */
function repeatsOrigin(name: Name, length: number, origin: Name): boolean {
  const start = length - (origin.length - 1);
  if (start < 0 || origin.length === 1) return false;
  for (let at = start; at < length; at++) if (name[at] !== origin[at - start]) return false;
  return true;
}

/** Parses a duration given in seconds or with units, as in `1h30m`. Returns `undefined` for other text. */
export function secondsFromText(text: string): number | undefined {
  if (/^[0-9]{1,10}$/.test(text)) return Number(text) <= 0xffff_ffff ? Number(text) : undefined;
  if (!/^([0-9]{1,10}[smhdw])+$/i.test(text)) return undefined;
  let seconds = 0;
  for (const [, amount, unit] of text.matchAll(/([0-9]+)([smhdw])/gi)) {
    seconds += Number(amount) * secondsPerUnit[unit!.toLowerCase()]!;
  }
  return seconds <= 0xffff_ffff ? seconds : undefined;
}

function endsWithDot(text: string): boolean {
  let backslashes = 0;
  while (text[text.length - 2 - backslashes] === "\\") backslashes++;
  return text.endsWith(".") && backslashes % 2 === 0;
}

/** Times in the SOA may have units. */
function soaToken(token: TextToken, index: number): TextToken {
  const seconds = index > 2 ? secondsFromText(token.text) : undefined;
  return seconds === undefined ? token : { text: String(seconds), quoted: false };
}

function isBlank(octet: number): boolean {
  return octet === 0x20 || octet === 0x09 || octet === 0x0d;
}

function isDigit(octet: number): boolean {
  return octet >= 0x30 && octet <= 0x39;
}

/** Compares a token with the uppercase `word`, ignoring case. */
// oxlint-disable-next-line max-params -- called several times for each line of a large file
function isWord(octets: Uint8Array, start: number, end: number, word: string): boolean {
  if (end - start !== word.length) return false;
  for (let index = 0; index < word.length; index++)
    if ((octets[start + index]! & 0xdf) !== word.charCodeAt(index)) return false;
  return true;
}

/** Parses a TTL in seconds. Returns -1 if it is not a number or is too large. */
function readNumber(octets: Uint8Array, start: number, end: number): number {
  if (end - start > 10) return -1;
  let value = 0;
  for (let at = start; at < end; at++) {
    if (!isDigit(octets[at]!)) return -1;
    value = value * 10 + octets[at]! - 0x30;
  }
  return value <= ttlMax ? value : -1;
}

/** Parses an IPv4 address without leading zeros into `rdata`. Returns false if it is invalid. */
function readAddress(
  octets: Uint8Array,
  { start, end }: { readonly start: number; readonly end: number },
  rdata: Uint8Array,
): boolean {
  let part = 0;
  let digits = 0;
  let value = 0;
  for (let at = start; at <= end; at++) {
    const octet = at < end ? octets[at]! : 0x2e;
    if (isDigit(octet)) {
      if (digits > 0 && value === 0) return false;
      value = value * 10 + octet - 0x30;
      digits++;
      if (value > 255) return false;
    } else {
      if (octet !== 0x2e || digits === 0 || part > 3) return false;
      rdata[part++] = value;
      digits = 0;
      value = 0;
    }
  }
  return part === 4;
}

function bad(message: string): DnsError {
  return new DnsError("BadZone", message);
}
