import { DnsError } from "../dns-error.ts";
import { octetsFromHex, octetsToHex, type RdataField } from "./rdata-field.ts";

const digits = "0123456789abcdefghijklmnopqrstuv";

/** A length-prefixed salt. `-` means no salt (RFC 5155 §3.3). */
export const salt: RdataField = {
  fromText(words, writer) {
    const { text } = words.next("a salt");
    const octets = text === "-" ? new Uint8Array() : octetsFromHex(text);
    if (octets.length > 255)
      throw new DnsError("BadRecord", "the salt is longer than 255 bytes; write - for no salt");
    writer.uint8(octets.length);
    writer.octets(octets);
  },
  toText(reader) {
    const octets = reader.take(reader.uint8());
    return octets.length === 0 ? "-" : octetsToHex(octets);
  },
};

/** A length-prefixed hash, presented in base32hex (RFC 5155 §3.3). */
export const hashedName: RdataField = {
  fromText(words, writer) {
    const octets = octetsFromBase32Hex(words.next("a hash").text);
    writer.uint8(octets.length);
    writer.octets(octets);
  },
  toText: (reader) => octetsToBase32Hex(reader.take(reader.uint8())),
};

/** Encodes in base32hex, which preserves sort order (RFC 4648 §7). Lowercase, without padding. */
export function octetsToBase32Hex(octets: Uint8Array): string {
  let text = "";
  let buffer = 0;
  let bits = 0;
  for (const octet of octets) {
    buffer = ((buffer << 8) | octet) & 0xfff;
    for (bits += 8; bits >= 5; bits -= 5) text += digits[(buffer >>> (bits - 5)) & 31]!;
  }
  return bits === 0 ? text : text + digits[(buffer << (5 - bits)) & 31]!;
}

function octetsFromBase32Hex(text: string): Uint8Array {
  const octets = new Uint8Array((text.length * 5) >>> 3);
  let buffer = 0;
  let bits = 0;
  let at = 0;
  for (const character of text.toLowerCase()) {
    const value = digits.indexOf(character);
    if (value < 0) break;
    buffer = ((buffer << 5) | value) & 0xfff;
    bits += 5;
    if (bits < 8) continue;
    bits -= 8;
    octets[at++] = buffer >>> bits;
  }
  if (at !== octets.length || at === 0 || at > 255 || octetsToBase32Hex(octets) !== text.toLowerCase())
    throw new DnsError("BadRecord", `${JSON.stringify(text.slice(0, 80))} is not a base32hex hash`);
  return octets;
}
