import { DnsError } from "../dns-error.ts";
import { nameOctetsMax, type Name } from "../name/name.ts";
import { headerOctets } from "./header.ts";
import type { OctetReader, OctetWriter } from "./octets.ts";

/**
 * Reads a name, following compression pointers, and leaves the reader behind it.
 *
 * A pointer must point before the start of the labels that hold it (RFC 1035 §4.1.4: a *prior* occurrence), so every
 * hop goes strictly back and loops cannot be; and the name ends at 255 octets, so no hop counter is needed.
 *
 * @throws DnsError `BadMessage`
 */
export function readName(reader: OctetReader): Name {
  const { octets, end } = reader;
  const name: number[] = [];
  let at = reader.at;
  let runStart = at;
  let jumped = false;
  for (;;) {
    if (at >= end) throw new DnsError("BadMessage", `truncated name at offset ${at}`);
    const octet = octets[at]!;
    if (octet >= 0xc0) {
      if (at + 1 >= end) throw new DnsError("BadMessage", `truncated compression pointer at offset ${at}`);
      const target = ((octet & 0x3f) << 8) | octets[at + 1]!;
      if (target >= runStart || target < headerOctets) {
        throw new DnsError(
          "BadMessage",
          `the compression pointer at offset ${at} does not point back to a name`,
        );
      }
      if (!jumped) reader.at = at + 2;
      jumped = true;
      at = target;
      runStart = target;
      continue;
    }
    if (octet > 63) throw new DnsError("BadMessage", `reserved label type at offset ${at}`);
    if (name.length + octet + 1 > nameOctetsMax)
      throw new DnsError("BadMessage", `a name is longer than ${nameOctetsMax} bytes`);
    if (at + 1 + octet > end) throw new DnsError("BadMessage", `truncated label at offset ${at}`);
    for (const last = at + octet; at <= last; at++) name.push(octets[at]!);
    if (octet !== 0) continue;
    if (!jumped) reader.at = at;
    return new Uint8Array(name);
  }
}

/** The offset behind a name that may be compressed, in a message that is known to be well-formed: one of our own. */
export function skipName(message: Uint8Array, from: number): number {
  let at = from;
  while (at < message.length) {
    const length = message[at]!;
    if (length === 0) return at + 1;
    if (length >= 0xc0) return at + 2;
    at += length + 1;
  }
  return at;
}

/** Remembers where names were written in one message, to point there again. */
export class NameCompressor {
  readonly #offsets = new Map<string, number>();

  /** Writes a name, as short as earlier ones allow. */
  write(writer: OctetWriter, name: Name): void {
    const text = Reflect.apply(String.fromCharCode, undefined, name) as string;
    for (let at = 0; ; at += name[at]! + 1) {
      if (name[at] === 0) {
        writer.uint8(0);
        return;
      }
      // Only names of the same case share octets: a name must come out as it was put in.
      const key = text.slice(at);
      const offset = this.#offsets.get(key);
      if (offset !== undefined) {
        writer.uint16(0xc000 | offset);
        return;
      }
      // A pointer has 14 bits: what stands further back cannot be pointed to.
      if (writer.length < 0x4000) this.#offsets.set(key, writer.length);
      for (let index = at; index <= at + name[at]!; index++) writer.uint8(name[index]!);
    }
  }
}
