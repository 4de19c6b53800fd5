import { freeBytes } from "@meridian/runtime/internal";
import type { ObjectReading } from "../client/object-reading.ts";
import { RawObject, type CompleteObject, type Decoding, type Slab } from "./raw-object.ts";

const firstSlabBytes = 8 * 1024;
const slabBytesMax = 256 * 1024;
const sparesMax = 4;

/** A full slab is compacted when its live fraction falls below this. */
const liveShareMin = 0.75;

/**
 * Packs encoded objects into slabs, so that each costs little more than its encoded size. Releasing objects leaves
 * holes. A slab with too many is compacted by moving its live objects out, which copies at most three bytes per byte
 * stored. Emptied slabs are reused, so churn allocates no new memory.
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
    const slab = this.#slabFor(length);
    const at = slab.filled;
    reading.octets.copy(slab.bytes, at, reading.start, reading.end);
    const object = new RawObject<T>(reading, { key, slab, at });
    object.holders = 1;
    this.#live += length;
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
    if (slab !== this.#open && slab.live < slab.filled * liveShareMin) this.#compact(slab);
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
    // Such a slab held one object, which has been released. A caller may still be reading an object that has moved.
    if (slab.bytes.length > slabBytesMax) freeBytes(slab.bytes);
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
    const bytes = Math.max(length, this.#usualSlabBytes());
    const spare = bytes === slabBytesMax ? this.#spare.pop() : undefined;
    if (spare === undefined) this.#bytes += bytes;
    this.#open = newSlab(spare ?? Buffer.allocUnsafeSlow(bytes), this.#decoding);
    if (full.live < full.filled * liveShareMin || full.filled === 0) this.#compact(full);
    return this.#slabFor(length);
  }
}

const newSlab = (bytes: Buffer, decoding: Decoding): Slab => ({
  bytes,
  objects: [],
  decoding,
  filled: 0,
  live: 0,
});

/** The placeholder slab of released objects. */
const noSlab: Slab = newSlab(Buffer.alloc(0), { complete: (value) => value });
