import { DnsError } from "../dns-error.ts";
import type { Name } from "../name/name.ts";
import { typeFromText, typeToMnemonic, typeToText } from "./codes.ts";
import { algorithm, certificateType, digestType } from "./mnemonic-fields.ts";
import { equalOctets, OctetReader, OctetWriter } from "./octets.ts";
import { hashedName, salt } from "./nsec3-fields.ts";
import {
  base64Rest,
  caaTag,
  characterString,
  characterStrings,
  compressibleName,
  hexRest,
  ipv4,
  ipv6,
  longText,
  timestamp,
  octetsFromHex,
  octetsToHex,
  plainName,
  readInteger,
  typeBitmap,
  typeField,
  uint16,
  uint32,
  uint8,
  type RdataField,
  type RdataParser,
  type RdataWords,
} from "./rdata-field.ts";
import { joinTokens, tokenizeRdata, type TextToken } from "./rdata-text.ts";
import { svcParams } from "./svc-params.ts";
import { uncommonRdata } from "./uncommon-rdata.ts";
import { readName } from "./wire-name.ts";

const dnskeyFields = [uint16, uint8, algorithm, base64Rest];
const dsFields = [uint16, algorithm, digestType, hexRest];
const tlsaFields = [uint8, uint8, uint8, hexRest];

/** RDATA fields by type. Other types are opaque and presented as `\# length hex` (RFC 3597 §5). */
const fieldsByType: ReadonlyMap<number, readonly RdataField[]> = new Map(
  Object.entries<readonly RdataField[]>({
    A: [ipv4],
    NS: [compressibleName],
    MD: [compressibleName],
    MF: [compressibleName],
    CNAME: [compressibleName],
    SOA: [compressibleName, compressibleName, uint32, uint32, uint32, uint32, uint32],
    MB: [compressibleName],
    MG: [compressibleName],
    MR: [compressibleName],
    PTR: [compressibleName],
    HINFO: [characterString, characterString],
    MINFO: [compressibleName, compressibleName],
    MX: [uint16, compressibleName],
    TXT: [characterStrings],
    RP: [plainName, plainName],
    AFSDB: [uint16, plainName],
    AAAA: [ipv6],
    SRV: [uint16, uint16, uint16, plainName],
    NAPTR: [uint16, uint16, characterString, characterString, characterString, plainName],
    KX: [uint16, plainName],
    CERT: [certificateType, uint16, algorithm, base64Rest],
    DNAME: [plainName],
    DS: dsFields,
    SSHFP: [uint8, uint8, hexRest],
    RRSIG: [typeField, algorithm, uint8, uint32, timestamp, timestamp, uint16, plainName, base64Rest],
    NSEC: [plainName, typeBitmap],
    DNSKEY: dnskeyFields,
    DHCID: [base64Rest],
    NSEC3: [uint8, uint8, uint16, salt, hashedName, typeBitmap],
    NSEC3PARAM: [uint8, uint8, uint16, salt],
    TLSA: tlsaFields,
    SMIMEA: tlsaFields,
    CDS: dsFields,
    CDNSKEY: dnskeyFields,
    OPENPGPKEY: [base64Rest],
    CSYNC: [uint32, uint16, typeBitmap],
    ZONEMD: [uint32, uint8, uint8, hexRest],
    SVCB: [uint16, plainName, svcParams],
    HTTPS: [uint16, plainName, svcParams],
    SPF: [characterStrings],
    URI: [uint16, uint16, longText],
    CAA: [uint8, caaTag, longText],
  }).map(([type, fields]) => [typeFromText(type), fields]),
);

const parsersByType: ReadonlyMap<number, readonly RdataParser[]> = new Map([
  ...fieldsByType,
  ...Object.entries(uncommonRdata).map(([type, parsers]) => [typeFromText(type), parsers] as const),
]);

/** A name in RDATA and its offset, for compression and additional section processing. */
export interface RdataName {
  readonly at: number;
  readonly name: Name;
  readonly compressible: boolean;
}

/**
 * Converts RDATA from presentation format to uncompressed wire format. Accepts `\# length hex` for every type.
 *
 * @throws DnsError `BadRecord` or `BadName`
 */
export function rdataFromText(type: number, text: string, origin?: Name): Uint8Array {
  return rdataFromTokens(type, tokenizeRdata(text), origin);
}

export function rdataFromTokens(type: number, tokens: readonly TextToken[], origin?: Name): Uint8Array {
  const fields = parsersByType.get(type);
  if (tokens[0]?.text === "\\#" && !tokens[0].quoted) return genericRdata(type, tokens);
  if (fields === undefined) {
    throw new DnsError("BadRecord", `${typeToMnemonic(type)} data must be in the form \\# length hex`);
  }
  const writer = new OctetWriter();
  let at = 0;
  const words: RdataWords = {
    origin,
    next(what) {
      const token = tokens[at++];
      if (token === undefined)
        throw new DnsError("BadRecord", `${typeToMnemonic(type)} data is incomplete: ${what} is missing`);
      return token;
    },
    rest() {
      const rest = tokens.slice(at);
      at = tokens.length;
      return rest;
    },
    isAtEnd: () => at >= tokens.length,
  };
  for (const field of fields) field.fromText(words, writer);
  if (at < tokens.length) {
    throw new DnsError(
      "BadRecord",
      `${typeToMnemonic(type)} data has too many fields; remove ${JSON.stringify(tokens[at]!.text)}`,
    );
  }
  return writer.take();
}

/**
 * Converts RDATA to presentation format. Unknown types, and records whose required last field is empty, are written as
 * `\# length hex`, so that the result can always be parsed again.
 *
 * @throws DnsError `BadMessage`
 */
export function rdataToText(type: number, rdata: Uint8Array): string {
  return rdataInMessageToText(type, new OctetReader(rdata));
}

/** Like `rdataToText`, for RDATA in a message, where names may be compressed. Reads to the reader's end. */
export function rdataInMessageToText(type: number, reader: OctetReader): string {
  const fields = fieldsByType.get(type);
  if (fields === undefined) return genericText(reader.rest());
  const start = reader.at;
  const texts = fields.map((field) => field.toText(reader));
  if (reader.remaining > 0)
    throw new DnsError("BadMessage", `${typeToText(type)} data has ${reader.remaining} trailing bytes`);
  if (fields.at(-1)!.needsText && texts.at(-1) === "")
    return genericText(rdataInMessageToWire(type, new OctetReader(reader.octets, start, reader.end)));
  return texts.filter((text) => text !== "").join(" ");
}

/**
 * Validates the RDATA between the reader's position and its end, and returns a copy with names decompressed.
 *
 * @throws DnsError `BadMessage`
 */
export function rdataInMessageToWire(type: number, reader: OctetReader): Uint8Array {
  const fields = fieldsByType.get(type);
  if (fields === undefined) return reader.rest().slice();
  const start = reader.at;
  let writer: OctetWriter | undefined;
  for (const field of fields) {
    const at = reader.at;
    if (field.name === undefined) {
      (field.skip ?? field.toText)(reader);
      writer?.octets(reader.octets.subarray(at, reader.at));
      continue;
    }
    if (writer === undefined) {
      writer = new OctetWriter();
      writer.octets(reader.octets.subarray(start, at));
    }
    writer.octets(readName(reader));
  }
  if (reader.remaining > 0)
    throw new DnsError("BadMessage", `${typeToText(type)} data has ${reader.remaining} trailing bytes`);
  return writer?.take() ?? reader.octets.slice(start, reader.end);
}

/** Lists the names in wire-format RDATA, in order. @throws DnsError `BadMessage` if the RDATA is invalid */
export function rdataNames(type: number, rdata: Uint8Array): RdataName[] {
  const fields = fieldsByType.get(type);
  if (fields === undefined || !fields.some((field) => field.name !== undefined)) return [];
  const names: RdataName[] = [];
  const reader = new OctetReader(rdata);
  for (const field of fields) {
    const at = reader.at;
    if (field.name === undefined) (field.skip ?? field.toText)(reader);
    else names.push({ at, name: readName(reader), compressible: field.name === "compressible" });
  }
  return names;
}

function genericText(rdata: Uint8Array): string {
  return rdata.length === 0 ? "\\# 0" : `\\# ${rdata.length} ${octetsToHex(rdata)}`;
}

function genericRdata(type: number, tokens: readonly TextToken[]): Uint8Array {
  const length = readInteger(tokens[1]?.text ?? "", 16);
  const rdata = octetsFromHex(joinTokens(tokens.slice(2)));
  if (rdata.length !== length) {
    throw new DnsError(
      "BadRecord",
      `\\# declares ${length} bytes but ${rdata.length} follow; correct the length or the data`,
    );
  }
  // RFC 3597 §5 allows the generic form for known types, but the data must be valid for the type.
  try {
    if (!equalOctets(rdataInMessageToWire(type, new OctetReader(rdata)), rdata))
      throw new DnsError("BadRecord", "its names must not be compressed");
  } catch (error) {
    throw new DnsError("BadRecord", `\\# data is not valid for type ${typeToText(type)}`, { cause: error });
  }
  return rdata;
}
