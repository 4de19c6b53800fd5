import type { WireRecord } from "../zone/wire-record.ts";
import type { RecordInMessage, SetInMessage } from "./answer-records.ts";
import { headerOctets } from "../message/header.ts";
import { equalNames, isAtOrBelow, type Name } from "../name/name.ts";
import { skipName } from "../message/wire-name.ts";
import { writeFoldedName } from "./canonical-rdata.ts";

/** Types whose RDATA may contain compressed names (RFC 3597 §4), with the offset and number of those names. */
const compressed: ReadonlyMap<number, { readonly octets: number; readonly names: number }> = new Map([
  ...[2, 3, 4, 5, 7, 8, 9, 12].map((type) => [type, { octets: 0, names: 1 }] as const),
  [6, { octets: 0, names: 2 }],
  [14, { octets: 0, names: 2 }],
  [15, { octets: 2, names: 1 }],
]);

/** Up to this length, a loop is faster than `TypedArray.set`. */
const loopOctetsMax = 128;

/**
 * Inserts signatures into a composed response. Everything before the first signature stays in place. Later records
 * move, and compression pointers to them are adjusted.
 *
 * For example, `question
 *
 * A
 *
 * (authority) SOA` becomes `question
 *
 * A RRSIG
 *
 * SOA RRSIG NSEC RRSIG`. Pointers to anything before the end of A are unchanged, and pointers into the SOA grow by the
 * size of the first RRSIG.
 */
export class SignedMessage {
  /** Twice the maximum message size, so that writes need no bounds checks. The caller discards any excess. */
  readonly #octets: Uint8Array = new Uint8Array(2 * 65_536);
  at = 0;
  #source: Uint8Array = new Uint8Array();
  #start = 0;
  /** Pointers to source offsets at or after `from` grow by `by`. The entries are cumulative. */
  readonly #moves: { from: number; by: number }[] = [];
  /** Owner names written by `writeOwned`, with their offsets, for compression. */
  #owners: { readonly name: Name; readonly at: number }[] = [];

  /** Starts a message. The first `kept` octets of the source stay unchanged. */
  begin(source: Uint8Array, kept: number): void {
    this.#source = source;
    this.#moves.length = 0;
    this.#owners = [];
    this.#start = kept;
    this.at = kept;
  }

  /** Copies the written records back into the source, after its unchanged prefix. */
  finish(): void {
    const octets = this.#octets;
    const source = this.#source;
    if (this.at - this.#start > loopOctetsMax) {
      source.set(octets.subarray(this.#start, this.at), this.#start);
      return;
    }
    for (let index = this.#start; index < this.at; index++) source[index] = octets[index]!;
  }

  /** Records that the source from `sourceAt` onward moves to the current write position. */
  shiftFrom(sourceAt: number): void {
    const before = this.#moves.reduce((sum, { by }) => sum + by, 0);
    this.#moves.push({ from: sourceAt, by: this.at - sourceAt - before });
  }

  /** Copies RRsets from the source and adjusts their compression pointers. */
  copySets(sets: readonly SetInMessage[]): void {
    for (const { records } of sets) for (const record of records) this.#copyRecord(record);
  }

  #copyRecord({ at, fieldsAt, rdataAt, end }: RecordInMessage): void {
    const octets = this.#octets;
    const source = this.#source;
    this.#copyName(at);
    const start = this.at;
    for (let index = fieldsAt; index < rdataAt; index++) octets[this.at++] = source[index]!;
    const type = (source[fieldsAt]! << 8) | source[fieldsAt + 1]!;
    const names = compressed.get(type);
    let from = rdataAt;
    if (names !== undefined) {
      for (; from < rdataAt + names.octets; from++) octets[this.at++] = source[from]!;
      for (let index = 0; index < names.names; index++) from = this.#copyName(from);
    }
    for (; from < end; from++) octets[this.at++] = source[from]!;
    const length = this.at - start - 10;
    octets[start + 8] = length >>> 8;
    octets[start + 9] = length;
  }

  /** Writes a record whose owner is the name at `ownerAt` in the source. */
  writeRecord(ownerAt: number, { type, ttl, rdata }: Omit<WireRecord, "owner">): void {
    this.#writeOwner(ownerAt);
    this.#writeFields({ type, ttl, rdata });
  }

  /** Writes a record whose owner may not occur in the source. Retains `owner` until the next `begin`. */
  writeOwned(owner: Name, record: Omit<WireRecord, "owner">): void {
    const known = this.#owners.find(({ name }) => equalNames(name, owner));
    if (known === undefined) {
      if (this.at < 0x4000) this.#owners.push({ name: owner, at: this.at });
      this.#compressOwner(owner);
    } else {
      this.#octets[this.at++] = 0xc0 | (known.at >>> 8);
      this.#octets[this.at++] = known.at;
    }
    this.#writeFields(record);
  }

  /** Writes a name, compressed against the question name, which never moves. */
  #compressOwner(owner: Name): void {
    const octets = this.#octets;
    const source = this.#source;
    const question = source.subarray(headerOctets, skipName(source, headerOctets));
    for (let at = 0; ; at += owner[at]! + 1) {
      const rest = owner.subarray(at);
      const isShared = rest.length > 2 && isAtOrBelow(question, rest);
      if (isShared) {
        const pointer = headerOctets + question.length - rest.length;
        octets[this.at++] = 0xc0 | (pointer >>> 8);
        octets[this.at++] = pointer;
        return;
      }
      octets.set(owner.subarray(at, at + owner[at]! + 1), this.at);
      this.at += owner[at]! + 1;
      if (owner[at] === 0) return;
    }
  }

  #writeFields({ type, ttl, rdata }: Omit<WireRecord, "owner">): void {
    const octets = this.#octets;
    const octetsAt = this.at;
    octets[octetsAt] = type >>> 8;
    octets[octetsAt + 1] = type;
    octets[octetsAt + 2] = 0;
    octets[octetsAt + 3] = 1;
    octets[octetsAt + 4] = ttl >>> 24;
    octets[octetsAt + 5] = ttl >>> 16;
    octets[octetsAt + 6] = ttl >>> 8;
    octets[octetsAt + 7] = ttl;
    octets[octetsAt + 8] = rdata.length >>> 8;
    octets[octetsAt + 9] = rdata.length;
    this.at = octetsAt + 10;
    for (let index = 0; index < rdata.length; index++) octets[octetsAt + 10 + index] = rdata[index]!;
    this.at += rdata.length;
  }

  #writeOwner(ownerAt: number): void {
    const source = this.#source;
    const first = source[ownerAt]!;
    // Avoid a pointer to a pointer.
    const target = this.#moved(first >= 0xc0 ? ((first & 0x3f) << 8) | source[ownerAt + 1]! : ownerAt);
    if (target >= 0x4000) {
      this.at = writeFoldedName(source, ownerAt, { target: this.#octets, to: this.at });
      return;
    }
    this.#octets[this.at++] = 0xc0 | (target >>> 8);
    this.#octets[this.at++] = target;
  }

  /** Copies a name from the source and returns its end offset there. */
  #copyName(from: number): number {
    const octets = this.#octets;
    const source = this.#source;
    let at = from;
    for (;;) {
      const length = source[at]!;
      if (length >= 0xc0) {
        const target = this.#moved(((length & 0x3f) << 8) | source[at + 1]!);
        if (target >= 0x4000) {
          this.at = writeFoldedName(source, at, { target: octets, to: this.at });
        } else {
          octets[this.at++] = 0xc0 | (target >>> 8);
          octets[this.at++] = target;
        }
        return at + 2;
      }
      for (const end = at + length; at <= end; at++) octets[this.at++] = source[at]!;
      if (length === 0) return at;
    }
  }

  #moved(offset: number): number {
    let moved = offset;
    for (const { from, by } of this.#moves) if (offset >= from) moved += by;
    return moved;
  }
}
