import { nameOctetsMax, type Name } from "./name.ts";

const labelsMax = 128;
/** Fits the longest name, plus padding so that a 32-bit read at any offset stays in bounds. */
const roomOctets = 264;

/**
 * A name prepared for lookup: its lowercased wire form, the offset of each label, and a hash of each suffix. The object
 * is reused, so lookups do not allocate.
 *
 * `wWw.P.test` becomes octets `3www1p4test0`, starts 0 4 6, and hashes of `www.p.test`, `p.test`, `test` and the root.
 * The hash is therefore ready for whichever suffix turns out to be the zone or the closest encloser.
 */
export class LookupName {
  readonly octets: Uint8Array = new Uint8Array(roomOctets);
  /** A view of `octets`, for comparing four bytes at a time. */
  readonly words: Int32Array = new Int32Array(this.octets.buffer);
  /** Offset of label `i` in `octets`. Index `labels` holds the offset of the root label. */
  readonly starts: Uint8Array = new Uint8Array(labelsMax);
  /** Hash of the suffix that starts at label `i`. */
  readonly hashes: Int32Array = new Int32Array(labelsMax);
  labels = 0;
  /** Length in wire format, including the root label. */
  length = 0;
  readonly #seed: number;
  /** A view of `octets`, for unaligned 32-bit reads. */
  readonly #view: DataView = new DataView(this.octets.buffer);

  constructor(seed: number) {
    this.#seed = seed;
  }

  /**
   * Reads an uncompressed name, such as the first QNAME of a message. Passing `view`, a view of `input`, is faster.
   *
   * @returns the offset after the name, or -1 if it is malformed
   */
  // oxlint-disable-next-line max-params -- an options object per message would be the hot path's only allocation
  read(input: Uint8Array, offset: number, end: number, view?: DataView): number {
    const { starts } = this;
    let at = offset;
    let labels = 0;
    for (;;) {
      if (at >= end) return -1;
      const labelLength = input[at]!;
      if (labelLength === 0) break;
      if (labelLength > 63) return -1;
      starts[labels++] = at - offset;
      at += labelLength + 1;
      // The limit of 255 octets includes the root label, which is still to come.
      if (at - offset >= nameOctetsMax) return -1;
    }
    const length = at - offset + 1;
    starts[labels] = length - 1;
    this.labels = labels;
    this.length = length;
    if (view !== undefined && offset + length + 3 <= input.length) this.#foldWords(view, offset);
    else this.#foldOctets(input, offset);
    this.#hash();
    return at + 1;
  }

  set(name: Name): void {
    this.read(name, 0, name.length);
  }

  /** Whether the suffix at offset `start` equals the name at `words[at]`, which must have the same length. */
  isSuffixAt(start: number, words: Int32Array, at: number): boolean {
    const { length } = this;
    const view = this.#view;
    let from = start;
    let word = at;
    for (; from + 4 <= length; from += 4) if (view.getInt32(from, true) !== words[word++]) return false;
    const bits = (length - from) << 3;
    return bits === 0 || ((view.getInt32(from, true) ^ words[word]!) & ((1 << bits) - 1)) === 0;
  }

  /** Copies and lowercases a name four bytes at a time. May copy up to three bytes past its end. */
  #foldWords(view: DataView, offset: number): void {
    const { words, length } = this;
    const count = (length + 3) >>> 2;
    for (let index = 0, at = offset; index < count; index++, at += 4)
      words[index] = fold(view.getInt32(at, true));
  }

  #foldOctets(input: Uint8Array, offset: number): void {
    const { octets, length } = this;
    for (let index = 0; index < length; index++) {
      const octet = input[offset + index]!;
      octets[index] = octet >= 0x41 && octet <= 0x5a ? octet | 0x20 : octet;
    }
  }

  /** Hashes all suffixes in one pass from the root: each label continues from the hash of its parent. */
  #hash(): void {
    const { starts, hashes, labels } = this;
    const view = this.#view;
    let hash = this.#seed;
    hashes[labels] = hash;
    let end = this.length - 1;
    for (let label = labels - 1; label >= 0; label--) {
      const start = starts[label]!;
      let from = start;
      for (; from + 4 <= end; from += 4) hash = mix(hash, view.getInt32(from, true));
      const bits = (end - from) << 3;
      if (bits > 0) hash = mix(hash, view.getInt32(from, true) & ((1 << bits) - 1));
      hashes[label] = hash;
      end = start;
    }
  }
}

/** With one round, the next word could cancel a change to this word's top bit, so names could collide under every seed. */
function mix(hash: number, word: number): number {
  const first = Math.imul(hash ^ word, 0x9e3779b1);
  const second = Math.imul(first ^ (first >>> 15), 0x85ebca6b);
  return second ^ (second >>> 13);
}

/** Lowercases four bytes at once. */
function fold(word: number): number {
  // The top bit of each byte of the two sums shows whether its low seven bits are >= `A` and > `Z`.
  const low = word & 0x7f7f7f7f;
  const isUpper = ((low + 0x3f3f3f3f) ^ (low + 0x25252525)) & ~word & 0x80808080;
  return word | (isUpper >>> 2);
}
