import { headerOctets } from "../message/header.ts";
import { typeAny, typeMetaMin, typeOpt, typeTsig } from "../message/type-numbers.ts";
import { LookupName } from "../name/lookup-name.ts";

export type QueryVerdict = "ok" | "malformed";

export const optionCode = {
  nsid: 3,
  clientSubnet: 8,
  expire: 9,
  cookie: 10,
  keepalive: 11,
  padding: 12,
  extendedError: 15,
  zoneVersion: 19,
} as const;

/** Size of an OPT record without options. */
export const optOctets = 11;

/**
 * A received message, parsed in place. The object is reused for every message, so parsing does not allocate. Every
 * offset is checked against the end of the message before it is read.
 */
export class Query {
  input: Uint8Array = new Uint8Array();
  /** A view of `input`, created only when a buffer recurs. For a one-off buffer, it costs more than it saves. */
  view: DataView | undefined;
  /** The bounds of the message in `input`. */
  start = 0;
  end = 0;
  /** The QNAME of the first question, in lowercase. */
  readonly name: LookupName;
  /** Whether a complete question was read, so that the response can echo it. */
  hasQuestion = false;
  /** Length of the question, including QTYPE and QCLASS. */
  questionLength = 0;
  type = 0;
  class = 0;
  answersAt = 0;
  answerCount = 0;

  hasOpt = false;
  version = 0;
  payloadSize = 0;
  dnssecOk = false;
  /** The CO flag: the client accepts NXDOMAIN with compact denial (RFC 9824 §5.1). */
  compactOk = false;
  hasOptions = false;
  wantsServerId = false;
  wantsKeepalive = false;
  wantsPadding = false;
  wantsExpire = false;
  wantsZoneVersion = false;
  /** Where the COOKIE option's data starts, or -1. */
  cookieAt = -1;
  cookieLength = 0;
  /** Where the CLIENT-SUBNET option's data starts, or -1. */
  subnetAt = -1;
  subnetLength = 0;
  /** Offsets of the TSIG record and of the fields after its name, or -1. */
  signatureAt = -1;
  signatureFieldsAt = -1;

  readonly #readsSubnet: boolean;

  /** If `ednsSubnet` is false, the client subnet option is ignored like an unknown option. */
  constructor(seed: number, { ednsSubnet }: { readonly ednsSubnet: boolean } = { ednsSubnet: true }) {
    this.name = new LookupName(seed);
    this.#readsSubnet = ednsSubnet;
  }

  /** Resets the state for a new message, which must be at least 12 octets long. */
  open(input: Uint8Array, start: number, length: number): void {
    if (input === this.input) this.view ??= new DataView(input.buffer, input.byteOffset, input.byteLength);
    else this.#change(input);
    this.start = start;
    this.end = start + length;
    this.hasQuestion = false;
    this.questionLength = 0;
    this.hasOpt = false;
    this.version = 0;
    this.payloadSize = 0;
    this.dnssecOk = false;
    this.compactOk = false;
    this.signatureAt = -1;
    this.#clearOptions();
  }

  #clearOptions(): void {
    this.hasOptions = false;
    this.wantsServerId = false;
    this.wantsKeepalive = false;
    this.wantsPadding = false;
    this.wantsExpire = false;
    this.wantsZoneVersion = false;
    this.cookieAt = -1;
    this.subnetAt = -1;
  }

  /**
   * Fast path that combines `open`, `readQuestion` and `readSections` for the most common queries: an ordinary type in
   * class IN, with at most an OPT record whose only option is a cookie. Returns false for any other message, which the
   * caller must then `open` again.
   */
  openPlain(input: Uint8Array, start: number, length: number): boolean {
    const end = start + length;
    if (
      (input[start + 2]! & 0xf8) !== 0 ||
      input[start + 5] !== 1 ||
      (input[start + 4]! | input[start + 6]! | input[start + 7]! | input[start + 8]! | input[start + 9]!) !==
        0 ||
      input[start + 10] !== 0 ||
      input[start + 11]! > 1
    )
      return false;
    this.open(input, start, length);
    const at = start + headerOctets;
    const nameEnd = this.name.read(input, at, end, this.view);
    if (nameEnd < 0 || nameEnd + 4 > end || input[nameEnd + 2] !== 0 || input[nameEnd + 3] !== 1)
      return false;
    const type = (input[nameEnd]! << 8) | input[nameEnd + 1]!;
    if ((type >= typeMetaMin && type <= typeAny) || type === typeOpt) return false;
    this.type = type;
    this.class = 1;
    this.questionLength = nameEnd + 4 - at;
    this.answersAt = nameEnd + 4;
    this.answerCount = 0;
    this.hasQuestion = true;
    if (input[start + 11] === 0) return true;
    return this.#readPlainOpt(nameEnd + 4) && this.version === 0;
  }

  #change(input: Uint8Array): void {
    this.input = input;
    this.view = undefined;
  }

  /** Reads an OPT record that has no options or only a cookie. For anything else, returns false and changes nothing. */
  #readPlainOpt(at: number): boolean {
    const { input, end } = this;
    const dataAt = at + optOctets;
    if (dataAt > end || input[at] !== 0 || input[at + 1] !== 0 || input[at + 2] !== typeOpt) return false;
    const length = (input[at + 9]! << 8) | input[at + 10]!;
    if (dataAt + length !== end || (length > 0 && !this.#readLoneCookie(dataAt, length))) return false;
    this.#readOptFields(at + 1);
    return true;
  }

  #readLoneCookie(at: number, length: number): boolean {
    const { input } = this;
    const cookieLength = length - 4;
    if (length < 4 || input[at] !== 0 || input[at + 1] !== optionCode.cookie) return false;
    if (((input[at + 2]! << 8) | input[at + 3]!) !== cookieLength || !isCookieLength(cookieLength))
      return false;
    this.cookieAt = at + 4;
    this.cookieLength = cookieLength;
    this.hasOptions = true;
    return true;
  }

  count(field: 4 | 6 | 8 | 10): number {
    const at = this.start + field;
    return (this.input[at]! << 8) | this.input[at + 1]!;
  }

  readQuestion(): QueryVerdict {
    const { input, end } = this;
    const at = this.start + headerOctets;
    this.answersAt = at;
    if (this.count(4) === 0) return "ok";
    const nameEnd = this.name.read(input, at, end, this.view);
    if (nameEnd < 0 || nameEnd + 4 > end) return "malformed";
    this.type = (input[nameEnd]! << 8) | input[nameEnd + 1]!;
    this.class = (input[nameEnd + 2]! << 8) | input[nameEnd + 3]!;
    this.questionLength = nameEnd + 4 - at;
    this.answersAt = nameEnd + 4;
    this.hasQuestion = true;
    return "ok";
  }

  /** Reads the remaining sections, including the OPT and TSIG records. */
  readSections(): QueryVerdict {
    this.answerCount = this.count(6);
    const others = this.answerCount + this.count(8);
    const additional = this.count(10);
    const total = others + additional;
    let at = this.answersAt;
    // Most queries end here or after one OPT record.
    if (total === 0) return "ok";
    const { input, end } = this;
    if (total === 1 && additional === 1 && this.#readPlainOpt(at)) return "ok";
    for (let index = 0; index < total; index++) {
      const recordAt = at;
      at = this.#skipName(at);
      if (at < 0 || at + 10 > end) return "malformed";
      const type = (input[at]! << 8) | input[at + 1]!;
      const dataAt = at + 10;
      const dataEnd = dataAt + ((input[at + 8]! << 8) | input[at + 9]!);
      if (dataEnd > end) return "malformed";
      if (type === typeOpt) {
        // RFC 6891 §6.1.1: one OPT, in the additional section, owned by the root.
        if (index < others || this.hasOpt || input[recordAt] !== 0) return "malformed";
        // RFC 6891 §7: FORMERR for a malformed option has an OPT record, or the client concludes that we lack EDNS.
        this.#readOptFields(at);
        if (!this.#readOptions(dataAt, dataEnd)) {
          this.#clearOptions();
          return "malformed";
        }
      } else if (type === typeTsig) {
        // RFC 8945 §5.1: TSIG must be the last record of the additional section.
        if (index < others || index !== total - 1 || dataEnd !== end) return "malformed";
        this.signatureAt = recordAt;
        this.signatureFieldsAt = at;
      }
      at = dataEnd;
    }
    return "ok";
  }

  /** Returns the offset after a possibly compressed name, or -1 if it is invalid. Does not follow pointers. */
  #skipName(from: number): number {
    const { input, end, start } = this;
    for (let at = from; at < end;) {
      const octet = input[at]!;
      if (octet === 0) return at - from < 255 ? at + 1 : -1;
      if (octet >= 0xc0) {
        if (at + 1 >= end) return -1;
        const target = ((octet & 0x3f) << 8) | input[at + 1]!;
        return target >= headerOctets && target < from - start ? at + 2 : -1;
      }
      if (octet > 63) return -1;
      at += octet + 1;
    }
    return -1;
  }

  #readOptions(dataAt: number, dataEnd: number): boolean {
    const { input } = this;
    for (let at = dataAt; at < dataEnd;) {
      if (at + 4 > dataEnd) return false;
      const code = (input[at]! << 8) | input[at + 1]!;
      const length = (input[at + 2]! << 8) | input[at + 3]!;
      at += 4;
      if (at + length > dataEnd) return false;
      if (!this.#readOption(code, at, length)) return false;
      at += length;
    }
    this.hasOptions = dataEnd > dataAt;
    return true;
  }

  /** Reads the values that OPT stores in the CLASS and TTL fields (RFC 6891 §6.1.3). */
  #readOptFields(at: number): void {
    const { input } = this;
    this.hasOpt = true;
    this.payloadSize = (input[at + 2]! << 8) | input[at + 3]!;
    this.version = input[at + 5]!;
    const flags = input[at + 6]!;
    this.dnssecOk = (flags & 0x80) !== 0;
    this.compactOk = (flags & 0x40) !== 0;
  }

  #readOption(code: number, at: number, length: number): boolean {
    switch (code) {
      case optionCode.nsid:
        this.wantsServerId = true;
        return true;
      case optionCode.cookie:
        // RFC 7873 §5.3: only the first COOKIE option is used.
        if (this.cookieAt >= 0) return true;
        this.cookieAt = at;
        this.cookieLength = length;
        return isCookieLength(length);
      case optionCode.clientSubnet:
        if (!this.#readsSubnet) return true;
        if (this.subnetAt >= 0) return false;
        this.subnetAt = at;
        this.subnetLength = length;
        return this.#isSubnet(at, length);
      case optionCode.keepalive:
        this.wantsKeepalive = true;
        return true;
      case optionCode.expire:
        this.wantsExpire = true;
        return true;
      case optionCode.zoneVersion:
        this.wantsZoneVersion = true;
        return true;
      case optionCode.padding:
        this.wantsPadding = true;
        return true;
      default:
        return true;
    }
  }

  /** Validates an ECS option (RFC 7871 §6): a known family, scope 0, and a minimal address with zero padding bits. */
  #isSubnet(at: number, length: number): boolean {
    const { input } = this;
    if (length < 4) return false;
    const family = (input[at]! << 8) | input[at + 1]!;
    const prefix = input[at + 2]!;
    if (input[at + 3] !== 0) return false;
    if (family === 0) return prefix === 0 && length === 4;
    if (family > 2 || prefix > (family === 1 ? 32 : 128)) return false;
    if (length !== 4 + ((prefix + 7) >>> 3)) return false;
    const spare = (8 - (prefix & 7)) & 7;
    return spare === 0 || (input[at + length - 1]! & ((1 << spare) - 1)) === 0;
  }
}

/** RFC 7873 §4: an 8-octet client cookie, optionally followed by a server cookie of 8 to 32 octets. */
function isCookieLength(octets: number): boolean {
  return octets === 8 || (octets >= 16 && octets <= 40);
}
