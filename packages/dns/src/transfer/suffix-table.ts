import type { Name } from "../name/name.ts";

const slots = 4096;
/** No entries are added beyond this limit, so that probing always ends at a free slot. */
const entriesMax = 3072;
/** A compression pointer has 14 bits (RFC 1035 §4.1.4), so it cannot reach later offsets. */
const pointableOctets = 0x4000;

/**
 * A name compression table for one message. Unlike `NameCompressor`, it does not allocate per name, because a large
 * transfer writes millions of names.
 *
 * For example, `www.example.` at offset 12 adds suffixes at 12 and 16. `ftp.example.` then matches `example.` and is
 * written as `3 ftp` plus a pointer to 16. Only offsets of labels are stored, so a pointer never points to a pointer.
 * Matching is case-sensitive, which preserves the case of every name.
 */
export class SuffixTable {
  readonly #offsets = new Uint16Array(slots);
  readonly #messages = new Uint32Array(slots);
  /** Generation number. Slots from earlier messages count as free, so clearing takes constant time. */
  #message = 0;
  #entries = 0;
  readonly #labelAt = new Uint8Array(128);
  readonly #hashes = new Uint32Array(128);

  clear(): void {
    this.#message++;
    this.#entries = 0;
  }

  /** Writes a compressed name to `output` at offset `at` and returns the end offset. */
  write(name: Name, output: Uint8Array, at: number): number {
    const labels = this.#hashSuffixes(name);
    let written = at;
    for (let index = 0; index < labels; index++) {
      const labelAt = this.#labelAt[index]!;
      let slot = this.#hashes[index]! % slots;
      for (; this.#messages[slot] === this.#message; slot = (slot + 1) % slots) {
        const offset = this.#offsets[slot]!;
        if (!matchesAt(output, offset, name, labelAt)) continue;
        output[written] = 0xc0 | (offset >>> 8);
        output[written + 1] = offset;
        return written + 2;
      }
      if (written < pointableOctets && this.#entries < entriesMax) {
        this.#entries++;
        this.#messages[slot] = this.#message;
        this.#offsets[slot] = written;
      }
      const length = name[labelAt]! + 1;
      for (let octet = 0; octet < length; octet++) output[written + octet] = name[labelAt + octet]!;
      written += length;
    }
    output[written] = 0;
    return written + 1;
  }

  /** Hashes each suffix from right to left, so that equal suffixes have equal hashes. Returns the label count. */
  #hashSuffixes(name: Name): number {
    let labels = 0;
    for (let at = 0; name[at] !== 0; at += name[at]! + 1) this.#labelAt[labels++] = at;
    let hash = 0x811c9dc5;
    let end = name.length - 1;
    for (let index = labels - 1; index >= 0; index--) {
      const start = this.#labelAt[index]!;
      for (let at = start; at < end; at++) hash = Math.imul(hash ^ name[at]!, 0x01000193);
      end = start;
      this.#hashes[index] = hash >>> 0;
    }
    return labels;
  }
}

/** Whether the name at offset `place` of the message equals the suffix of `name` that begins at `start`. */
// oxlint-disable-next-line max-params -- called for each label of each record
function matchesAt(output: Uint8Array, offset: number, name: Name, start: number): boolean {
  let at = offset;
  for (let index = start; ;) {
    const length = output[at]!;
    if (length >= 0xc0) {
      at = ((length & 0x3f) << 8) | output[at + 1]!;
      continue;
    }
    for (let octet = 0; octet <= length; octet++)
      if (output[at + octet] !== name[index + octet]) return false;
    if (length === 0) return true;
    at += length + 1;
    index += length + 1;
  }
}
