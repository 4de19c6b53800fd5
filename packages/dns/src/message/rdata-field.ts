import { ipv4FromText, ipv4ToText, ipv6FromText, ipv6ToText } from "@meridian/runtime";
import { DnsError } from "../dns-error.ts";
import { nameFromText, nameToAbsoluteText, type Name } from "../name/name.ts";
import { typeFromText, typeToText } from "./codes.ts";
import { octetsKey, type OctetReader, type OctetWriter } from "./octets.ts";
import {
  joinTokens,
  octetsFromText,
  octetsToQuotedText,
  octetsToText,
  quotedStringsToText,
  type TextToken,
} from "./rdata-text.ts";
import { readName } from "./wire-name.ts";

/** A cursor over the tokens of one record's RDATA, with the origin for relative names. */
export interface RdataWords {
  /** @throws DnsError `BadRecord` if no token is left */
  next(what: string): TextToken;
  rest(): TextToken[];
  isAtEnd(): boolean;
  readonly origin: Name | undefined;
}

export interface RdataParser {
  fromText(words: RdataWords, writer: OctetWriter): void;
}

/** Converts one field of RDATA in both directions. */
export interface RdataField extends RdataParser {
  readonly toText: (reader: OctetReader) => string;
  /** Validates and skips the field. Set where `toText`, which does both, is slow for large values. */
  readonly skip?: (reader: OctetReader) => void;
  /** Set for name fields. Only the types of RFC 1035 may use name compression (RFC 3597 §4). */
  readonly name?: "compressible" | "plain";
  /** Set if an empty value has no presentation format that `fromText` accepts, as with digests, keys and signatures. */
  readonly needsText?: true;
}

export const uint8: RdataField = integer(8);
export const uint16: RdataField = integer(16);
export const uint32: RdataField = integer(32);
export const compressibleName: RdataField = domainName("compressible");
export const plainName: RdataField = domainName("plain");

export const ipv4: RdataField = {
  fromText(words, writer) {
    const { text } = words.next("an IPv4 address");
    const octets = ipv4FromText(text);
    if (octets === undefined) throw badField(text, "is not an IPv4 address, such as 192.0.2.1");
    writer.octets(octets);
  },
  toText: (reader) => ipv4ToText(reader.take(4)),
};

export const ipv6: RdataField = {
  fromText(words, writer) {
    const { text } = words.next("an IPv6 address");
    const octets = ipv6FromText(text);
    if (octets === undefined) throw badField(text, "is not an IPv6 address, such as 2001:db8::1");
    writer.octets(octets);
  },
  toText: (reader) => ipv6ToText(reader.take(16)),
};

/** A character string of at most 255 octets (RFC 1035 §3.3). */
export const characterString: RdataField = {
  fromText: (words, writer) => writeString(words.next("a string").text, writer),
  toText: (reader) => octetsToQuotedText(reader.take(reader.uint8())),
};

/** One or more character strings that fill the rest of the RDATA. */
export const characterStrings: RdataField = {
  fromText(words, writer) {
    writeString(words.next("a string").text, writer);
    for (const { text } of words.rest()) writeString(text, writer);
  },
  toText: quotedStringsToText,
  skip(reader) {
    do reader.skip(reader.uint8());
    while (reader.remaining > 0);
  },
};

/** The rest of the RDATA as one quoted string, such as a CAA value or a URI target. */
export const longText: RdataField = {
  fromText: (words, writer) => writer.octets(octetsFromText(words.next("a string").text)),
  toText: (reader) => octetsToQuotedText(reader.rest()),
  skip: (reader) => reader.skip(reader.remaining),
};

/** A CAA tag: letters and digits with a length octet, never quoted (RFC 8659 §4.1). */
export const caaTag: RdataField = {
  fromText(words, writer) {
    const { text } = words.next("a tag");
    if (!caaTagText.test(text)) throw badField(text, "is not a CAA tag; write issue, issuewild or iodef");
    writeString(text, writer);
  },
  toText(reader) {
    const text = octetsToText(reader.take(reader.uint8()));
    if (!caaTagText.test(text))
      throw new DnsError(
        "BadMessage",
        `invalid CAA tag ${JSON.stringify(text)}: it must be letters and digits`,
      );
    return text;
  },
};

const caaTagText = /^[0-9A-Za-z]{1,255}$/;

/** The rest of the RDATA in hexadecimal, which may contain whitespace. */
export const hexRest: RdataField = {
  fromText: (words, writer) =>
    writer.octets(octetsFromHex(joinTokens([words.next("hexadecimal data"), ...words.rest()]))),
  toText: (reader) => octetsToHex(reader.rest()),
  skip: (reader) => reader.skip(reader.remaining),
  needsText: true,
};

/** The rest of the RDATA in base64, which may contain whitespace. */
export const base64Rest: RdataField = {
  fromText: (words, writer) =>
    writer.octets(octetsFromBase64(joinTokens([words.next("base64 data"), ...words.rest()]))),
  toText: (reader) => octetsToBase64(reader.rest()),
  skip: (reader) => reader.skip(reader.remaining),
  needsText: true,
};

export const typeField: RdataField = {
  fromText: (words, writer) => writer.uint16(typeFromText(words.next("a record type").text)),
  toText: (reader) => typeToText(reader.uint16()),
};

/** A 32-bit RRSIG timestamp, presented as YYYYMMDDHHmmSS or in seconds (RFC 4034 §3.2). */
export const timestamp: RdataField = {
  fromText(words, writer) {
    const { text } = words.next("a time");
    const parts = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)$/.exec(text);
    if (parts !== null) {
      const [year, month, day, hour, minute, second] = parts.slice(1).map(Number);
      writer.uint32((Date.UTC(year!, month! - 1, day, hour, minute, second) / 1000) >>> 0);
      return;
    }
    writer.uint32(readInteger(text, 32));
  },
  toText: (reader) => new Date(reader.uint32() * 1000).toISOString().replace(/[-:T]|\.000Z/g, ""),
};

/** The type bitmap of NSEC (RFC 4034 §4.1.2). */
export const typeBitmap: RdataField = {
  fromText(words, writer) {
    const types = words.rest().map((token) => typeFromText(token.text));
    for (const octet of composeTypeBitmap(types)) writer.uint8(octet);
  },
  toText(reader) {
    const types: string[] = [];
    readWindows(reader, (window, bits) => {
      for (let bit = 0; bit < bits.length * 8; bit++) {
        if ((bits[bit >>> 3]! & (0x80 >>> (bit & 7))) !== 0) types.push(typeToText((window << 8) | bit));
      }
    });
    return types.join(" ");
  },
  skip: readWindows,
};

function readWindows(reader: OctetReader, onWindow?: (window: number, bits: Uint8Array) => void): void {
  let last = -1;
  while (reader.remaining > 0) {
    const window = reader.uint8();
    const length = reader.uint8();
    if (window <= last || length === 0 || length > 32)
      throw new DnsError(
        "BadMessage",
        `invalid type bitmap: window ${window} (${length} bytes) is out of order or has an invalid length`,
      );
    last = window;
    const bits = reader.take(length);
    if (bits.at(-1) === 0)
      throw new DnsError("BadMessage", `invalid type bitmap: window ${window} ends with a zero byte`);
    onWindow?.(window, bits);
  }
}

/** @throws DnsError `BadRecord` */
export function octetsFromHex(text: string): Uint8Array {
  if (text.length % 2 !== 0 || !/^[0-9a-fA-F]*$/.test(text))
    throw badField(text, "is not an even number of hexadecimal digits");
  return Uint8Array.from({ length: text.length / 2 }, (_, index) =>
    Number.parseInt(text.slice(2 * index, 2 * index + 2), 16),
  );
}

export function octetsToHex(octets: Uint8Array): string {
  let text = "";
  for (const octet of octets) text += octet.toString(16).padStart(2, "0");
  return text;
}

/** @throws DnsError `BadRecord` */
export function octetsFromBase64(text: string): Uint8Array {
  if (!/^[A-Za-z0-9+/]*={0,2}$/.test(text) || text.length % 4 !== 0) throw badField(text, "is not base64");
  const binary = atob(text);
  const octets = new Uint8Array(binary.length);
  for (let index = 0; index < octets.length; index++) octets[index] = binary.charCodeAt(index);
  return octets;
}

/** Base64 with padding (RFC 4648 §4). */
export function octetsToBase64(octets: Uint8Array): string {
  return btoa(octetsKey(octets));
}

/** @throws DnsError `BadRecord` */
export function readInteger(text: string, bits: 8 | 16 | 32): number {
  const value = /^[0-9]{1,10}$/.test(text) ? Number(text) : Number.NaN;
  if (!(value < 2 ** bits)) throw badField(text, `is not an integer from 0 to ${2 ** bits - 1}`);
  return value;
}

function integer(bits: 8 | 16 | 32): RdataField {
  return {
    fromText(words, writer) {
      const value = readInteger(words.next("a number").text, bits);
      if (bits === 8) writer.uint8(value);
      else if (bits === 16) writer.uint16(value);
      else writer.uint32(value);
    },
    toText: (reader) => String(bits === 8 ? reader.uint8() : bits === 16 ? reader.uint16() : reader.uint32()),
  };
}

function domainName(name: "compressible" | "plain"): RdataField {
  return {
    name,
    fromText: (words, writer) => writer.octets(nameFromText(words.next("a domain name").text, words.origin)),
    toText: (reader) => nameToAbsoluteText(readName(reader)),
  };
}

function writeString(text: string, writer: OctetWriter): void {
  const octets = octetsFromText(text);
  if (octets.length > 255)
    throw badField(text, "is longer than 255 bytes; split it into several quoted strings");
  writer.uint8(octets.length);
  writer.octets(octets);
}

export function badField(text: string, problem: string): DnsError {
  return new DnsError(
    "BadRecord",
    `${JSON.stringify(text.length > 80 ? `${text.slice(0, 80)}...` : text)} ${problem}`,
  );
}

/** Encodes the Type Bit Maps field (RFC 4034 §4.1.2). */
export function composeTypeBitmap(types: Iterable<number>): number[] {
  const sorted = [...new Set(types)].sort((left, right) => left - right);
  const octets: number[] = [];
  for (let at = 0; at < sorted.length;) {
    const window = sorted[at]! >>> 8;
    const bits: number[] = [];
    for (; at < sorted.length && sorted[at]! >>> 8 === window; at++) {
      const low = sorted[at]! & 0xff;
      while (bits.length <= low >>> 3) bits.push(0);
      bits[low >>> 3]! |= 0x80 >>> (low & 7);
    }
    octets.push(window, bits.length, ...bits);
  }
  return octets;
}
