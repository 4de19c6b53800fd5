import { DnsError } from "../dns-error.ts";
import { headerOctets } from "../message/header.ts";
import { rdataNames } from "../message/rdata.ts";
import type { WireRecord } from "../zone/wire-record.ts";
import { SuffixTable } from "./suffix-table.ts";

/** The range of a compression pointer (RFC 1035 §4.1.4). Larger messages would compress worse. */
const targetMessageOctets = 0x4000;
const flagsOfAnswer = 0x8400;

export interface TransferHead {
  readonly id: number;
  /** The request's question section. Only the first message includes it (RFC 5936 §2.2.1). */
  readonly question: Uint8Array;
  /** OPT record for the first message, if the request used EDNS. */
  readonly opt?: Uint8Array | undefined;
  /** Hard limit on the message size. Messages normally stop at about 16 KiB. */
  readonly octetsMax: number;
}

/** Packs records into compressed transfer messages of up to 16 KiB. A larger record gets a message of its own. */
export class TransferWriter {
  readonly #head: TransferHead;
  readonly #targetOctets: number;
  readonly #octets = new Uint8Array(65_535 + 512);
  readonly #suffixes = new SuffixTable();
  #at = 0;
  #count = 0;
  #first = true;

  constructor(head: TransferHead) {
    this.#head = head;
    this.#targetOctets = Math.min(head.octetsMax, targetMessageOctets);
    this.#begin();
  }

  /**
   * Adds a record. If the current message is full, returns it and starts the next one with this record.
   *
   * @throws DnsError `TooLarge` if the record does not fit in any message
   */
  add(record: WireRecord): Uint8Array | undefined {
    const before = this.#at;
    this.#write(record);
    const room = this.#first ? (this.#head.opt?.length ?? 0) : 0;
    if (this.#at + room <= this.#targetOctets) return undefined;
    let message: Uint8Array | undefined;
    if (this.#count > 1) {
      this.#at = before;
      this.#count--;
      message = this.finish();
      this.#begin();
      this.#write(record);
    }
    if (this.#at + room > this.#head.octetsMax) throw tooLarge(record);
    return message;
  }

  /** Returns a copy of the current message. */
  finish(): Uint8Array {
    const { opt } = this.#head;
    let at = this.#at;
    if (this.#first && opt !== undefined) {
      this.#octets.set(opt, at);
      at += opt.length;
      this.#octets[11] = 1;
    }
    this.#octets[6] = this.#count >>> 8;
    this.#octets[7] = this.#count;
    this.#first = false;
    return this.#octets.slice(0, at);
  }

  #begin(): void {
    const { id, question } = this.#head;
    const octets = this.#octets;
    octets.fill(0, 0, headerOctets);
    octets[0] = id >>> 8;
    octets[1] = id;
    octets[2] = flagsOfAnswer >>> 8;
    this.#suffixes.clear();
    this.#at = headerOctets;
    this.#count = 0;
    if (!this.#first) return;
    octets[5] = 1;
    // Write the name through the table, so that records can be compressed against it.
    const nameLength = question.length - 4;
    this.#at = this.#suffixes.write(question.subarray(0, nameLength), octets, this.#at);
    octets.set(question.subarray(nameLength), this.#at);
    this.#at += 4;
  }

  #write({ owner, type, ttl, rdata }: WireRecord): void {
    const octets = this.#octets;
    if (this.#at + owner.length + 10 + rdata.length > octets.length) {
      // Mark the message as overfull without writing past the buffer.
      this.#at = octets.length;
      this.#count++;
      return;
    }
    let at = this.#suffixes.write(owner, octets, this.#at);
    octets[at] = type >>> 8;
    octets[at + 1] = type;
    octets[at + 2] = 0;
    octets[at + 3] = 1;
    octets[at + 4] = ttl >>> 24;
    octets[at + 5] = ttl >>> 16;
    octets[at + 6] = ttl >>> 8;
    octets[at + 7] = ttl;
    const lengthAt = at + 8;
    at = this.#writeRdata(type, rdata, at + 10);
    const length = at - lengthAt - 2;
    octets[lengthAt] = length >>> 8;
    octets[lengthAt + 1] = length;
    this.#at = at;
    this.#count++;
  }

  #writeRdata(type: number, rdata: Uint8Array, start: number): number {
    let at = start;
    let copied = 0;
    for (const { at: nameAt, name, compressible } of rdataNames(type, rdata)) {
      if (!compressible) continue;
      this.#octets.set(rdata.subarray(copied, nameAt), at);
      at += nameAt - copied;
      at = this.#suffixes.write(name, this.#octets, at);
      copied = nameAt + name.length;
    }
    this.#octets.set(copied === 0 ? rdata : rdata.subarray(copied), at);
    return at + rdata.length - copied;
  }
}

function tooLarge({ owner, rdata }: WireRecord): DnsError {
  return new DnsError(
    "TooLarge",
    `a record of ${owner.length + 10 + rdata.length} bytes is too large for a DNS message; shorten its data`,
  );
}
