import { headerOctets } from "../message/header.ts";
import { skipName } from "../message/wire-name.ts";
import { choiceAt, sideOf, tailAt } from "../zone/content-reader.ts";
import { questionNameAt } from "../zone/owner-pointer.ts";
import { policyDepthMax, set as setWord, setFlag, tailored, uncounted } from "../zone/zone-layout.ts";
import type { AnswerOutcome, UnsignedAnswer } from "../zone/zone-signer.ts";
import type { ZoneView } from "../zone/zone-view.ts";
import type { FastRandom } from "./fast-random.ts";
import { OutputViews } from "./output-views.ts";
import type { Query } from "./query.ts";
import type { RecordOrder } from "./record-order.ts";

/** Up to this size, a loop is faster than `TypedArray.set`. */
const loopOctetsMax = 96;
/** A record has at most two names, and an RRset has no more records than fit in a message. */
const patchesMax = 16_384;

export type Section = "answer" | "authority" | "additional";

/** Writes a response at the start of the caller's buffer, header last. One instance is reused for all responses. */
export class Response implements UnsignedAnswer {
  output: Uint8Array = new Uint8Array();
  at = 0;
  /** The size limit of the message, less the space reserved for the OPT record. */
  limit = 0;
  authoritative = false;
  truncated = false;
  /** Whether the answer section holds a partial RRset, which is kept although the response is truncated. */
  partial = false;
  rcode = 0;
  answers = 0;
  authority = 0;
  additional = 0;
  /** Offset of the owner name for the next `write`. Must be below 0x4000. */
  ownerAt: number = questionNameAt;
  /** Offset of the zone's origin for the next `write`. */
  originAt: number = questionNameAt;
  /** The set that `write` wrote last. For a weighted RRset, this is the selected group. */
  written = 0;
  /** The result of the last lookup step, and the offset of its name. */
  outcome: AnswerOutcome = "data";
  nameAt: number = questionNameAt;
  /** Whether the response is from a signed zone and the query had the DO bit. */
  signed = false;
  /** Whether a weighted group was selected, and its `geoTagId`. */
  isDrawn = false;
  drawnTag = 0;
  /** A view of `output`, for writing four bytes at a time. */
  #output: DataView = new DataView(this.output.buffer);
  readonly #outputs: OutputViews = new OutputViews();
  #questionEnd = 0;
  #questions = 0;
  readonly #random: FastRandom;
  readonly #order: RecordOrder;

  constructor(random: FastRandom, order: RecordOrder) {
    this.#random = random;
    this.#order = order;
  }

  /** The offset of the answer section. */
  get questionEnd(): number {
    return this.#questionEnd;
  }

  begin(output: Uint8Array): void {
    if (output !== this.output) {
      this.output = output;
      this.#output = this.#outputs.over(output);
    }
    this.at = headerOctets;
    this.limit = 0;
    this.authoritative = false;
    this.truncated = false;
    this.partial = false;
    this.rcode = 0;
    this.answers = 0;
    this.authority = 0;
    this.additional = 0;
    this.outcome = "data";
    this.nameAt = questionNameAt;
    this.signed = false;
    this.isDrawn = false;
    this.#questionEnd = headerOctets;
    this.#questions = 0;
  }

  /** Echoes the question exactly, including the case of its name. */
  writeQuestion(query: Query): void {
    const { output } = this;
    const length = query.questionLength;
    const { input } = query;
    const from = query.start + headerOctets;
    const { view } = query;
    if (view !== undefined && from + length + 3 <= input.length) {
      // May copy up to three extra bytes, which later writes overwrite.
      const target = this.#output;
      for (let index = 0; index < length; index += 4)
        target.setInt32(headerOctets + index, view.getInt32(from + index, true), true);
    } else for (let index = 0; index < length; index++) output[headerOctets + index] = input[from + index]!;
    this.at = headerOctets + length;
    this.#questionEnd = this.at;
    this.#questions = 1;
  }

  /** See `RecordOrder.forAudience`. */
  forAudience(words: Int32Array, set: number): number {
    return this.#order.forAudience(words, set);
  }

  /**
   * Writes an RRset, using the owner name at `ownerAt` and the origin at `originAt`. Of a `split` set it writes the
   * external side, so internal records appear only if the caller passes the result of `forAudience`.
   *
   * @returns the offset of the RRset, or -1 if it does not fit
   */
  write(view: ZoneView, given: number, section: Section): number {
    const { words } = view;
    let set = given;
    let info = words[set]!;
    if ((info & tailored) !== 0) {
      set = this.#resolve(words, set);
      info = words[set]!;
      if ((info & tailored) !== 0) return this.#writeOrdered(view, set, section);
    }
    const extent = words[set + setWord.extent]!;
    const length = extent & 0xffff;
    const { at } = this;
    if (at + length > this.limit) return -1;
    const count = extent >>> 16;
    let split = 0;
    if ((info & setFlag.rotates) !== 0) {
      const turn = view.takeTurn(set, count);
      const stride = words[set + setWord.tail]! >>> 16;
      split = stride > 0 ? turn * stride : startOf(view, set, turn);
    }
    this.#copy(view, (set + setWord.body) * 4, length, split);
    if (this.ownerAt !== questionNameAt) this.#writeOwners(at, at + length);
    if ((info & setFlag.patched) !== 0) this.#patch(words, set, at);
    this.at = at + length;
    this.written = set;
    this.#count(section, count);
    return at;
  }

  /**
   * Writes as many records as fit of an oversized RRset owned by the QNAME. RFC 2181 §9 allows a partial RRset if TC is
   * set.
   */
  writePart(view: ZoneView, set: number): void {
    const { output, at } = this;
    const { octets, words } = view;
    const stride = words[set + setWord.tail]! >>> 16;
    let kept = (words[set + setWord.extent]! >>> 16) - 1;
    const endOf = (count: number): number => (stride > 0 ? count * stride : startOf(view, set, count));
    while (kept > 0 && at + endOf(kept) > this.limit) kept--;
    const length = endOf(kept);
    const bodyAt = (set + setWord.body) * 4;
    for (let index = 0; index < length; index++) output[at + index] = octets[bodyAt + index]!;
    this.at = at + length;
    this.answers += kept;
    this.partial = true;
  }

  /**
   * Replaces the owner pointer of each record from `start` on with the full name at `ownerAt`. This is needed for names
   * beyond offset 16,383, which a compression pointer cannot reach.
   *
   * @returns false if the result does not fit, in which case nothing is changed
   */
  expandOwners(start: number, ownerAt: number): boolean {
    const { output } = this;
    const lengthAt = (at: number): number => 12 + ((output[at + 10]! << 8) | output[at + 11]!);
    const ownerLength = skipName(output, ownerAt) - ownerAt;
    let grown = 0;
    for (let at = start; at < this.at; at += lengthAt(at)) grown += ownerLength - 2;
    if (this.at + grown > this.limit) return false;
    // Move all records to the end first. Copying each back to its final offset then overwrites no unread data.
    output.copyWithin(start + grown, start, this.at);
    this.at += grown;
    let to = start;
    for (let from = start + grown; from < this.at;) {
      const length = lengthAt(from);
      output.copyWithin(to, ownerAt, ownerAt + ownerLength);
      output.copyWithin(to + ownerLength, from + 2, from + length);
      to += ownerLength + length - 2;
      from += length;
    }
    return true;
  }

  /** Appends a prebuilt record to the answer section, or sets TC if it does not fit. */
  writeRecord(record: Uint8Array): void {
    if (this.at + record.length > this.limit) {
      this.truncated = true;
      return;
    }
    this.output.set(record, this.at);
    this.at += record.length;
    this.answers++;
  }

  overflow(): false {
    this.truncated = true;
    return false;
  }

  /** Removes all records and sets TC, so that the client retries over TCP. Keeps the rcode. */
  truncate(): void {
    this.at = this.#questionEnd;
    this.answers = 0;
    this.authority = 0;
    this.additional = 0;
    this.truncated = true;
    this.partial = false;
  }

  /** Removes all records and clears TC. */
  clear(): void {
    this.truncate();
    this.truncated = false;
  }

  /**
   * Returns the offset of the name at `nameAt` without its first `labels` labels. The result is never the offset of a
   * pointer, which avoids pointer chains.
   */
  locate(nameAt: number, labels: number): number {
    const { output } = this;
    let at = nameAt;
    for (let left = labels; ; left--) {
      if (output[at]! >= 0xc0) at = ((output[at]! & 0x3f) << 8) | output[at + 1]!;
      if (left === 0) return at;
      at += output[at]! + 1;
    }
  }

  /** Writes the header, with the ID, opcode and RD bit of the query. Returns the length of the response. */
  finish(query: Query): number {
    const { output } = this;
    const { input, start } = query;
    const asked = input[start + 2]!;
    output[0] = input[start]!;
    output[1] = input[start + 1]!;
    output[2] = 0x80 | (asked & 0x79) | (this.authoritative ? 0x04 : 0) | (this.truncated ? 0x02 : 0);
    output[3] = this.rcode & 15;
    output[4] = 0;
    output[5] = this.#questions;
    output[6] = this.answers >>> 8;
    output[7] = this.answers;
    output[8] = this.authority >>> 8;
    output[9] = this.authority;
    output[10] = this.additional >>> 8;
    output[11] = this.additional;
    return this.at;
  }

  /** Copies a set's body, rotated to start at offset `split`. */
  // oxlint-disable-next-line max-params -- allocates nothing
  #copy(view: ZoneView, from: number, length: number, split: number): void {
    const { output, at } = this;
    const { octets, words } = view;
    if (length > loopOctetsMax) {
      output.set(octets.subarray(from + split, from + length), at);
      if (split > 0) output.set(octets.subarray(from, from + split), at + length - split);
      return;
    }
    const rest = at + length - split;
    if ((split & 3) === 0 && at + length + 3 <= output.length) {
      // Bodies are word-aligned. This may copy up to three extra bytes, which later writes overwrite.
      const target = this.#output;
      let word = (from + split) >>> 2;
      for (let to = at; to < rest; to += 4) target.setInt32(to, words[word++]!, true);
      word = from >>> 2;
      for (let to = rest; to < at + length; to += 4) target.setInt32(to, words[word++]!, true);
      return;
    }
    const joint = at - split;
    for (let index = split; index < length; index++) output[joint + index] = octets[from + index]!;
    for (let index = 0; index < split; index++) output[rest + index] = octets[from + index]!;
  }

  /** Points the owner of each record between `start` and `end` at `ownerAt`. */
  #writeOwners(start: number, end: number): void {
    const { output } = this;
    const owner = 0xc000 | this.ownerAt;
    for (let at = start; at < end; at += 12 + ((output[at + 10]! << 8) | output[at + 11]!)) {
      output[at] = owner >>> 8;
      output[at + 1] = owner;
    }
  }

  #patch(words: Int32Array, set: number, at: number): void {
    const { output } = this;
    const tail = tailAt(words, set);
    const count = words[tail]!;
    // Only a read that races with a write can exceed `patchesMax`.
    for (let index = 1; index <= count && index <= patchesMax; index++) {
      const patch = words[tail + index]!;
      const pointer = 0xc000 | (this.originAt + (patch >>> 16));
      const place = at + (patch & 0xffff);
      output[place] = pointer >>> 8;
      output[place + 1] = pointer;
    }
  }

  /** Descends through weighted groups to the set whose records are written. */
  #resolve(words: Int32Array, given: number): number {
    let set = (words[given]! & setFlag.split) === 0 ? given : sideOf(words, given, false);
    const located = words[set]! & setFlag.located;
    for (let depth = 0; depth < policyDepthMax && (words[set]! & setFlag.choice) !== 0; depth++)
      set = this.#draw(words, set);
    // With scope 0, a resolver would give this group to all its clients, and so exceed the group's share.
    if (located !== 0 && (words[set]! & setFlag.geo) === 0) this.#order.scopeToLocation();
    return set;
  }

  #countDraw(tag: number): void {
    if (tag === uncounted) return;
    this.isDrawn = true;
    this.drawnTag = tag;
  }

  #draw(words: Int32Array, set: number): number {
    const table = choiceAt(words, set);
    const count = words[table]!;
    const drawn = this.#random.below(words[table + 3 * count - 2]!);
    let group = table + 1;
    while (group < table + 3 * count - 2 && drawn >= words[group]!) group += 3;
    this.#countDraw(words[group + 2]!);
    return set + words[group + 1]!;
  }

  /** Writes the records that a `geo` or `weightedOrder` policy selects, in its order. */
  #writeOrdered(view: ZoneView, set: number, section: Section): number {
    const { octets, words } = view;
    const { output, at } = this;
    const bodyAt = (set + setWord.body) * 4;
    const total = words[set + setWord.extent]! >>> 16;
    const bodyLength = words[set + setWord.extent]! & 0xffff;
    // `weightedOrder` returns every record, so check the size before the slow ordering.
    if ((words[set]! & setFlag.geo) === 0 && at + bodyLength > this.limit) return -1;
    const order = this.#order;
    order.arrange(view, set);
    this.#countDraw(order.drawnTag);
    const { indexes, count } = order;
    const target = this.#output;
    let end = at;
    for (let index = 0; index < count; index++) {
      const record = indexes[index]!;
      const from = startOf(view, set, record);
      const to = record + 1 < total ? startOf(view, set, record + 1) : bodyLength;
      if (end + to - from > this.limit) return -1;
      // Address records are word-aligned.
      if (((from | to) & 3) === 0)
        for (let octet = from; octet < to; octet += 4, end += 4)
          target.setInt32(end, words[(bodyAt + octet) >>> 2]!, true);
      else for (let octet = from; octet < to; octet++) output[end++] = octets[bodyAt + octet]!;
    }
    if (this.ownerAt !== questionNameAt) this.#writeOwners(at, end);
    this.at = end;
    this.written = set;
    this.#count(section, count);
    return at;
  }

  #count(section: Section, count: number): void {
    if (section === "answer") this.answers += count;
    else if (section === "authority") this.authority += count;
    else this.additional += count;
  }
}

/** Returns the offset of a record in a set's body. */
function startOf({ words, octets }: ZoneView, set: number, index: number): number {
  const tail = words[set + setWord.tail]!;
  const stride = tail >>> 16;
  if (stride > 0) return index * stride;
  const at = (set + (tail & 0xffff)) * 4 + 2 * index;
  return octets[at]! | (octets[at + 1]! << 8);
}
