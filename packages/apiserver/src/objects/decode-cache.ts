import type { ApiObject, ResourceVersion } from "../resource/definition.ts";

interface Entry {
  readonly versions: Map<ResourceVersion, ApiObject>;
  bytes: number;
}

/** The decoded objects of recently read values, by the value's identity and the API version. */
export class DecodeCache {
  /** Oldest first. */
  readonly #entries = new Map<Uint8Array, Entry>();
  readonly #bytesMax: number;
  #bytes = 0;

  /** @param bytesMax the limit on the memory of the objects, which can be 20 times their size as JSON */
  constructor(bytesMax: number = 128 * 2 ** 20) {
    this.#bytesMax = bytesMax;
  }

  get(value: Uint8Array, version: ResourceVersion): ApiObject | undefined {
    return this.#entries.get(value)?.versions.get(version);
  }

  add(value: Uint8Array, version: ResourceVersion, object: ApiObject): void {
    const bytes = heapBytes(object);
    this.#makeRoom(bytes);
    const entry = this.#entries.getOrInsertComputed(value, () => ({ versions: new Map(), bytes: 0 }));
    entry.versions.set(version, object);
    entry.bytes += bytes;
    this.#bytes += bytes;
  }

  evict(value: Uint8Array): void {
    this.#bytes -= this.#entries.get(value)?.bytes ?? 0;
    this.#entries.delete(value);
  }

  /** Evicts in bulk, because finding the oldest entry of a Map has to skip the deleted ones. */
  #makeRoom(bytes: number): void {
    if (this.#bytes + bytes <= this.#bytesMax) return;
    for (const value of this.#entries.keys()) {
      if (this.#bytes + bytes <= 0.9 * this.#bytesMax) return;
      this.evict(value);
    }
  }
}

/** Estimates the memory of a JSON value in V8. */
function heapBytes(value: unknown): number {
  if (typeof value === "string") return 24 + value.length;
  if (typeof value !== "object" || value === null) return 8;
  let bytes = 64;
  if (Array.isArray(value)) for (const item of value) bytes += heapBytes(item);
  else for (const key in value) bytes += heapBytes(key) + heapBytes((value as Record<string, unknown>)[key]);
  return bytes;
}
