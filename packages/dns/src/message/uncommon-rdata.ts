import { ipv4FromText, ipv6FromText } from "@meridian/runtime";
import { foldName, nameFromText } from "../name/name.ts";
import { typeFromText } from "./codes.ts";
import { location } from "./loc-field.ts";
import { algorithm, digestType, readMnemonic, withMnemonics } from "./mnemonic-fields.ts";
import { OctetWriter } from "./octets.ts";
import {
  badField,
  base64Rest,
  characterString,
  characterStrings,
  hexRest,
  ipv4,
  ipv6,
  timestamp,
  octetsFromBase64,
  octetsFromHex,
  plainName,
  readInteger,
  typeField,
  uint16,
  uint32,
  uint8,
  type RdataParser,
  type RdataWords,
} from "./rdata-field.ts";
import { joinTokens } from "./rdata-text.ts";

const services = {
  ECHO: 7,
  DISCARD: 9,
  DAYTIME: 13,
  FTPDATA: 20,
  FTP: 21,
  SSH: 22,
  TELNET: 23,
  SMTP: 25,
  TIME: 37,
  WHOIS: 43,
  DOMAIN: 53,
  TFTP: 69,
  GOPHER: 70,
  FINGER: 79,
  HTTP: 80,
  WWW: 80,
  POP3: 110,
  SUNRPC: 111,
  AUTH: 113,
  NNTP: 119,
  NTP: 123,
  IMAP: 143,
  SNMP: 161,
  LDAP: 389,
  HTTPS: 443,
};

/** The ports of WKS (RFC 1035 §3.4.2). */
const portBitmap = bitmap((text) => readMnemonic(text, 16, services));

/** The address prefixes of APL (RFC 3123 §5). */
const prefixList: RdataParser = {
  fromText(words, writer) {
    for (const { text } of words.rest()) {
      const [, negation, family, addressText = "", bits] = /^(!?)([12]):(.+)\/(\d+)$/.exec(text) ?? [];
      const address = family === "1" ? ipv4FromText(addressText) : ipv6FromText(addressText);
      if (address === undefined || Number(bits) > address.length * 8)
        throw badField(text, "is not an address prefix; write it as 1:192.0.2.0/24 or !2:2001:db8::/32");
      const length = address.findLastIndex((octet) => octet !== 0) + 1;
      writer.uint16(Number(family));
      writer.uint8(Number(bits));
      writer.uint8(negation === "" ? length : length | 0x80);
      writer.octets(address.subarray(0, length));
    }
  },
};

/** Gateway type, algorithm and gateway of IPSECKEY (RFC 4025 §3.1). */
const ipsecGateway: RdataParser = {
  fromText(words, writer) {
    const type = nextInteger(words, 3);
    writer.uint8(type);
    uint8.fromText(words, writer);
    gateways[type]!.fromText(words, writer);
  },
};

/** Discovery flag, relay type and relay of AMTRELAY (RFC 8777 §4.3). */
const amtRelay: RdataParser = {
  fromText(words, writer) {
    const flag = nextInteger(words, 1);
    const type = nextInteger(words, 3);
    writer.uint8((flag << 7) | type);
    gateways[type]!.fromText(words, writer);
  },
};

const noGateway = formatted(/^\.$/, '".", which gateway type 0 requires', () => new Uint8Array());
const gateways = [noGateway, ipv4, ipv6, plainName];

/** RFC 8005 §6. */
const hostIdentity: RdataParser = {
  fromText(words, writer) {
    const keyAlgorithm = nextInteger(words, 255);
    const { text } = words.next("a host identity tag");
    const tag = octetsFromHex(text);
    if (tag.length > 255) throw badField(text, "is longer than 255 bytes");
    const key = octetsFromBase64(words.next("a public key").text);
    writer.uint8(tag.length);
    writer.uint8(keyAlgorithm);
    writer.uint16(key.length);
    writer.octets(tag);
    writer.octets(key);
    while (!words.isAtEnd()) plainName.fromText(words, writer);
  },
};

/** A6 (RFC 2874 §3.1.3). */
const addressSuffix: RdataParser = {
  fromText(words, writer) {
    const prefixBits = nextInteger(words, 128);
    writer.uint8(prefixBits);
    if (prefixBits < 128) {
      const address = new OctetWriter();
      ipv6.fromText(words, address);
      const suffix = address.take().subarray(prefixBits >>> 3);
      suffix[0]! &= 0xff >>> (prefixBits & 7);
      writer.octets(suffix);
    }
    // In lower case, because the signer does not canonicalize this type.
    if (prefixBits > 0) writer.octets(foldName(nameFromText(words.next("a domain name").text, words.origin)));
  },
};

const nsapAddress = formatted(/^0x[0-9a-f.]+$/i, "an NSAP address such as 0x47.0005", (text) =>
  octetsFromHex(text.slice(2).replaceAll(".", "")),
);

const atmAddress = formatted(/^(\+[0-9.]+|[0-9a-f.]+)$/i, "an E.164 or AESA address", (text) => {
  const digits = text.replace(/[+.]/g, "");
  return text.startsWith("+") ? new TextEncoder().encode(`\x01${digits}`) : octetsFromHex(`00${digits}`);
});

/** The data of DOA, where `-` stands for none. */
const objectData: RdataParser = {
  fromText(words, writer) {
    const text = joinTokens([words.next("base64 data"), ...words.rest()]);
    if (text !== "-") writer.octets(octetsFromBase64(text));
  },
};

const locator64 = hexGroups("0014:4fff:ff20:ee64", ":");
const key = [uint16, uint8, algorithm, optional(base64Rest)];
const digest = [uint16, algorithm, digestType, hexRest];

/**
 * Types that are read in presentation format but otherwise stay opaque (RFC 3597): they are written as `\#`, and their
 * wire data is not validated. Stored journals and zone copies may hold any bytes for them and must keep loading.
 */
export const uncommonRdata: Readonly<Record<string, readonly RdataParser[]>> = {
  WKS: [ipv4, withMnemonics(8, { TCP: 6, UDP: 17 }), portBitmap],
  X25: [characterString],
  ISDN: [characterString, optional(characterString)],
  RT: [uint16, plainName],
  NSAP: [nsapAddress],
  "NSAP-PTR": [plainName],
  SIG: [typeField, algorithm, uint8, uint32, timestamp, timestamp, uint16, plainName, base64Rest],
  KEY: key,
  PX: [uint16, plainName, plainName],
  GPOS: [characterString, characterString, characterString],
  LOC: [location],
  NXT: [plainName, bitmap(typeFromText)],
  EID: [hexRest],
  NIMLOC: [hexRest],
  ATMA: [atmAddress],
  A6: [addressSuffix],
  SINK: [uint8, uint8, uint8, optional(base64Rest)],
  APL: [prefixList],
  IPSECKEY: [uint8, ipsecGateway, optional(base64Rest)],
  HIP: [hostIdentity],
  NINFO: [characterStrings],
  RKEY: key,
  TALINK: [plainName, plainName],
  DSYNC: [typeField, withMnemonics(8, { NOTIFY: 1 }), uint16, plainName],
  HHIT: [base64Rest],
  BRID: [base64Rest],
  NID: [uint16, locator64],
  L32: [uint16, ipv4],
  L64: [uint16, locator64],
  LP: [uint16, plainName],
  EUI48: [hexGroups("00-00-5e-00-53-2a", "-")],
  EUI64: [hexGroups("00-00-5e-ef-10-00-00-2a", "-")],
  AVC: [characterStrings],
  DOA: [uint32, uint32, uint8, characterString, objectData],
  AMTRELAY: [uint8, amtRelay],
  RESINFO: [characterStrings],
  WALLET: [characterStrings],
  TA: digest,
  DLV: digest,
};

function optional(field: RdataParser): RdataParser {
  return { fromText: (words, writer) => (words.isAtEnd() ? undefined : field.fromText(words, writer)) };
}

function formatted(pattern: RegExp, what: string, toOctets: (text: string) => Uint8Array): RdataParser {
  return {
    fromText(words, writer) {
      const { text } = words.next(what);
      if (!pattern.test(text)) throw badField(text, `is not ${what}`);
      writer.octets(toOctets(text));
    },
  };
}

/** Groups of hexadecimal digits shaped like the example. Leading zeros may be omitted. */
function hexGroups(example: string, separator: string): RdataParser {
  const width = example.indexOf(separator);
  const pattern = new RegExp(`^${example.replace(/[0-9a-f]+/g, `[0-9a-f]{1,${width}}`)}$`, "i");
  return formatted(pattern, `an identifier such as ${example}`, (text) => {
    const groups = text.split(separator).map((group) => group.padStart(width, "0"));
    return octetsFromHex(groups.join(""));
  });
}

/** The remaining words as a bitmap without trailing zero octets. */
function bitmap(bitOf: (text: string) => number): RdataParser {
  return {
    fromText(words, writer) {
      const bits = words.rest().map(({ text }) => bitOf(text));
      const octets = new Uint8Array(bits.reduce((length, bit) => Math.max(length, (bit >>> 3) + 1), 0));
      for (const bit of bits) octets[bit >>> 3]! |= 0x80 >>> (bit & 7);
      writer.octets(octets);
    },
  };
}

function nextInteger(words: RdataWords, max: number): number {
  const { text } = words.next("a number");
  const value = readInteger(text, 32);
  if (value > max) throw badField(text, `is not an integer from 0 to ${max}`);
  return value;
}
