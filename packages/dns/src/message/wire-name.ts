import { DnsError } from "../dns-error.ts";
import { nameOctetsMax, type Name } from "../name/name.ts";
import { headerOctets } from "./header.ts";
import type { OctetReader, OctetWriter } from "./octets.ts";

/** A name has at most 127 labels. Without a limit, every record could follow one chain of thousands of pointers. */
export const pointersMax = 128;

/**
 * Reads a name, following compression pointers, and advances the reader past it.
 *
 * A pointer must point before the run of labels that contains it (RFC 1035 §4.1.4: a *prior* occurrence). Every hop
 * therefore goes backward and loops are impossible.
 *
 * @throws DnsError `BadMessage`
 */
export function readName(reader: OctetReader): Name {
  const { octets, end } = reader;
  const name: number[] = [];
  let at = reader.at;
  let runStart = at;
  let pointers = 0;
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
      if (pointers === 0) reader.at = at + 2;
      if (++pointers > pointersMax)
        throw new DnsError("BadMessage", `a name has over ${pointersMax} compression pointers`);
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
    if (pointers === 0) reader.at = at;
    return new Uint8Array(name);
  }
}

/** Returns the offset after a possibly compressed name. Only for well-formed messages that this server built. */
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

/** Tracks the offsets of the names written to one message, as targets for compression pointers. */
export class NameCompressor {
  readonly #offsets = new Map<string, number>();

  /** Writes a name, replacing its longest known suffix with a pointer. */
  write(writer: OctetWriter, name: Name): void {
    const text = Reflect.apply(String.fromCharCode, undefined, name) as string;
    for (let at = 0; ; at += name[at]! + 1) {
      if (name[at] === 0) {
        writer.uint8(0);
        return;
      }
      // Matching is case-sensitive, so that compression preserves the case of each name.
      const key = text.slice(at);
      const offset = this.#offsets.get(key);
      if (offset !== undefined) {
        writer.uint16(0xc000 | offset);
        return;
      }
      // A pointer has 14 bits, so later offsets cannot be pointer targets.
      if (writer.length < 0x4000) this.#offsets.set(key, writer.length);
      for (let index = at; index <= at + name[at]!; index++) writer.uint8(name[index]!);
    }
  }
}
