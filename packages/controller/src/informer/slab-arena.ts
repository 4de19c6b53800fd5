import { freeBytes } from "@meridian/runtime/internal";
import type { ObjectReading } from "../client/object-reading.ts";
import { RawObject, type CompleteObject, type Decoding, type Slab } from "./raw-object.ts";

const firstSlabBytes = 8 * 1024;
const slabBytesMax = 256 * 1024;
/** A larger object gets its own slab, because it could leave much of a shared one unused. */
const packedBytesMax = slabBytesMax / 16;
const sparesMax = 4;

/** A full slab is compacted when its live objects take less than this share of it. */
const liveShareMin = 0.75;

/**
 * Packs encoded objects into slabs, so that each costs little more than its encoded size. Releasing objects leaves
 * holes. A slab with too many is compacted by moving its live objects out, which copies at most four bytes per byte
 * stored. Emptied slabs are reused, so churn of small objects allocates no new memory.
 */
export class SlabArena<T> {
  readonly #decoding: Decoding;
  /** The slab that is being filled. */
  #open: Slab;
  #bytes = firstSlabBytes;
  /** Total bytes of all referenced objects. */
  #live = 0;
  /** Empty slab buffers kept for reuse. */
  readonly #spare: Buffer[] = [];

  constructor(complete: CompleteObject, options: Omit<Decoding, "complete"> = {}) {
    this.#decoding = { complete, ...options };
    this.#open = newSlab(Buffer.allocUnsafeSlow(firstSlabBytes), this.#decoding);
  }

  /** Total bytes allocated, including spare slabs. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Copies an object into the arena. The caller owns its one reference. */
  put(reading: ObjectReading, key: string = reading.key): RawObject<T> {
    const length = reading.end - reading.start;
    this.#live += length;
    const slab = length > packedBytesMax ? this.#allocate(length) : this.#slabFor(length);
    const at = slab.filled;
    reading.octets.copy(slab.bytes, at, reading.start, reading.end);
    const object = new RawObject<T>(reading, { key, slab, at });
    object.holders = 1;
    this.#add(object, slab);
    return object;
  }

  hold(object: RawObject<T>): void {
    object.holders++;
  }

  /** Drops a reference. After the last one, the object can no longer be decoded. */
  release(object: RawObject<T>): void {
    if (--object.holders > 0) return;
    const { slab } = object;
    object.slab = noSlab;
    slab.live -= object.length;
    this.#live -= object.length;
    if (object.length > packedBytesMax) {
      this.#bytes -= object.length;
      freeBytes(slab.bytes);
    } else if (slab !== this.#open && isSparse(slab)) this.#compact(slab);
  }

  #compact(slab: Slab): void {
    for (const object of slab.objects) {
      if (object.holders === 0) continue;
      const to = this.#slabFor(object.length);
      slab.bytes.copy(to.bytes, to.filled, object.at, object.at + object.length);
      object.slab = to;
      object.at = to.filled;
      this.#add(object, to);
    }
    slab.objects.length = 0;
    slab.live = 0;
    slab.filled = 0;
    if (slab.bytes.length === slabBytesMax && this.#spare.length < sparesMax) this.#spare.push(slab.bytes);
    else this.#bytes -= slab.bytes.length;
  }

  #add(object: RawObject<unknown>, slab: Slab): void {
    slab.filled += object.length;
    slab.live += object.length;
    slab.objects.push(object);
  }

  /** A small cache gets small slabs: a new slab is at most twice the size of the live data. */
  #usualSlabBytes(): number {
    let bytes = firstSlabBytes;
    while (bytes < this.#live && bytes < slabBytesMax) bytes *= 2;
    return bytes;
  }

  #slabFor(length: number): Slab {
    if (this.#open.filled + length <= this.#open.bytes.length) return this.#open;
    const full = this.#open;
    const bytes = this.#usualSlabBytes();
    const spare = bytes === slabBytesMax ? this.#spare.pop() : undefined;
    this.#open = spare === undefined ? this.#allocate(bytes) : newSlab(spare, this.#decoding);
    if (isSparse(full)) this.#compact(full);
    return this.#slabFor(length);
  }

  #allocate(bytes: number): Slab {
    this.#bytes += bytes;
    return newSlab(Buffer.allocUnsafeSlow(bytes), this.#decoding);
  }
}

const isSparse = (slab: Slab): boolean => slab.live < slab.bytes.length * liveShareMin;

const newSlab = (bytes: Buffer, decoding: Decoding): Slab => ({
  bytes,
  objects: [],
  decoding,
  filled: 0,
  live: 0,
});

/** The placeholder slab of released objects. */
const noSlab: Slab = newSlab(Buffer.alloc(0), { complete: (value) => value });
