import { DnsError } from "../dns-error.ts";

/** Block sizes are multiples of this many words. */
const unitWords = 4;
/** Cache line size in words. A block that fits in a line never straddles two, so it costs one cache miss at most. */
const lineWords = 16;
const unitsExactMax = 64;
const classCount = 160;
const initialBytes = 16_384;
const growthBytesMin = 65_536;
/** Offsets are 32-bit integers. */
const reserveBytesMax = 2 ** 31 - 65_536;
const reserveBytesMin = 2 ** 26;

/** An ECMAScript 2024 growable `SharedArrayBuffer`. It grows in place, so readers need no new buffer. */
type Growable = SharedArrayBuffer & { grow(octets: number): void; readonly maxByteLength: number };

/**
 * A block allocator over shared memory, with one writer thread and any number of readers. It grows in place up to 2
 * GiB; the unused part takes only address space.
 *
 * Blocks are addressed by word index (4 bytes), aligned to 16 bytes and not zeroed. There is a free list per size
 * class: exact sizes up to 1 KiB, then four classes per doubling. The caller tracks the size of each block.
 */
export class Arena {
  readonly memory: SharedArrayBuffer;
  /** A fixed-length view that is recreated when the memory grows, because length-tracking views are slow. */
  octets: Uint8Array;
  words: Int32Array;
  /** The first word that has never been allocated. */
  #top: number;
  /** Head of the free list of each size class, or 0. The first word of a free block points to the next one. */
  readonly #free: Int32Array = new Int32Array(classCount);
  #freeWords = 0;
  readonly #growable: Growable;

  /** @param fixedWords words reserved for the caller at the start; the first holds the size in bytes, for readers */
  constructor(fixedWords: number) {
    this.#growable = reserve();
    this.memory = this.#growable;
    this.octets = new Uint8Array(this.memory, 0, initialBytes);
    this.words = new Int32Array(this.memory, 0, initialBytes / 4);
    this.words[0] = initialBytes;
    this.#top = roundUp(fixedWords);
  }

  /** High-water mark of the allocations, including freed blocks. */
  get usedOctets(): number {
    return this.#top * 4;
  }

  /** The part of `usedOctets` that is in freed blocks. */
  get freeOctets(): number {
    return this.#freeWords * 4;
  }

  /**
   * Ensures that `blocks` blocks with a total of `words` words can be allocated without growing.
   *
   * @throws DnsError `TooLarge` if the memory limit is reached
   */
  reserve(words: number, blocks: number): void {
    // Allow for rounding up to the size class (up to 25%) and for cache line padding before each block.
    this.#growTo(this.#top + Math.ceil(words * 1.25) + blocks * lineWords);
  }

  /** @throws DnsError `TooLarge` if the memory limit is reached */
  allocate(words: number): number {
    const units = Math.ceil(words / unitWords);
    const index = classOf(units);
    const size = unitsOf(index) * unitWords;
    const free = this.#free[index]!;
    if (free !== 0) {
      this.#free[index] = this.words[free]!;
      this.#freeWords -= size;
      return free;
    }
    const room = lineWords - (this.#top % lineWords);
    const gap = size <= lineWords && size > room ? room : 0;
    const at = this.#top + gap;
    this.#growTo(at + size);
    if (gap > 0) this.free(this.#top, gap);
    this.#top = at + size;
    return at;
  }

  /** `words` must be the size that the block was allocated with. */
  free(at: number, words: number): void {
    const index = classOf(Math.ceil(words / unitWords));
    this.words[at] = this.#free[index]!;
    this.#free[index] = at;
    this.#freeWords += unitsOf(index) * unitWords;
  }

  #growTo(words: number): void {
    const needed = words * 4;
    const present = this.octets.length;
    if (needed <= present) return;
    const max = this.#growable.maxByteLength;
    if (needed > max) {
      throw new DnsError(
        "TooLarge",
        `the zone exceeds the memory limit of ${max} bytes; split it into several zones`,
      );
    }
    const wanted = Math.max(needed, present + Math.max(growthBytesMin, present >>> 1));
    const octets = Math.min(max, Math.ceil(wanted / growthBytesMin) * growthBytesMin);
    this.#growable.grow(octets);
    this.octets = new Uint8Array(this.memory, 0, octets);
    this.words = new Int32Array(this.memory, 0, octets / 4);
    // Readers recreate their views when this length differs from theirs.
    Atomics.store(this.words, 0, octets);
  }
}

/** Reserves address space without committing memory. Retries with half the size if the reservation fails. */
function reserve(): Growable {
  for (let octets = reserveBytesMax; ; octets /= 2) {
    try {
      const maxByteLength = Math.floor(octets / growthBytesMin) * growthBytesMin;
      return Reflect.construct(SharedArrayBuffer, [initialBytes, { maxByteLength }]) as Growable;
    } catch (error) {
      if (octets / 2 < reserveBytesMin) throw error;
    }
  }
}

function roundUp(words: number): number {
  return Math.ceil(words / unitWords) * unitWords;
}

function classOf(units: number): number {
  if (units <= unitsExactMax) return units;
  const exponent = 31 - Math.clz32(units - 1);
  const quarters = ((units - 1) >>> (exponent - 2)) + 1;
  return unitsExactMax + (exponent - 6) * 4 + quarters - 4;
}

function unitsOf(index: number): number {
  if (index <= unitsExactMax) return index;
  const step = index - unitsExactMax - 1;
  return ((step & 3) + 5) << ((step >>> 2) + 4);
}
