import { DnsError } from "../dns-error.ts";

/** Data section field types. `extended` is followed by a byte that holds the actual type minus 7. */
const kind = {
  extended: 0,
  pointer: 1,
  text: 2,
  uint16: 5,
  uint32: 6,
  map: 7,
  uint64: 9,
  array: 11,
  boolean: 14,
} as const;
const scalarKinds: ReadonlySet<number> = new Set([kind.text, kind.uint16, kind.uint32, kind.uint64]);
const metadataMarker = Uint8Array.from("\xab\xcd\xefMaxMind.com", (character) => character.charCodeAt(0));
const metadataBytesMax = 128 * 1024;
const separatorBytes = 16;
const pointerBases = [0, 2048, 526_336, 0] as const;
/** Any number of records can point to one value, so the file's size does not limit the cost of reading them. */
const fieldStepsMax = 10_000;
const fieldBytesMax = 1_024;

/**
 * Reads a MaxMind DB (format 2.0) in place, decoding only the requested nodes and fields.
 *
 * It checks every offset and does not recurse, so a corrupt file causes an error and never a crash or an infinite loop.
 */
export class MmdbFile {
  readonly nodeCount: number;
  readonly ipVersion: 4 | 6;
  readonly databaseType: string;
  /** Build time of the database, in seconds since the epoch. */
  readonly buildEpochSeconds: number;
  readonly #view: DataView;
  readonly #bytes: Uint8Array;
  readonly #recordBits: number;
  readonly #dataAt: number;
  readonly #dataEnd: number;
  #steps = 0;
  #stepsMax = Infinity;

  /** @throws DnsError `BadGeoData` if the data is not a complete MaxMind DB */
  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    const metadataAt = findMetadata(bytes);
    if (metadataAt < 0) throw corrupt("MaxMind DB metadata not found; the file may be incomplete");
    this.#dataAt = metadataAt;
    this.#dataEnd = bytes.length;
    // Walk all of the metadata to detect a truncated file.
    this.#skip(metadataAt);
    const read = (key: string): string | undefined => this.field(metadataAt, [key]);
    this.nodeCount = readNumber(read, "node_count");
    this.#recordBits = readNumber(read, "record_size");
    const version = readNumber(read, "ip_version");
    this.databaseType = read("database_type") ?? "";
    this.buildEpochSeconds = readNumber(read, "build_epoch");
    if (version !== 4 && version !== 6) throw corrupt(`ip_version is ${version}, not 4 or 6`);
    if (![24, 28, 32].includes(this.#recordBits))
      throw corrupt(`record_size is ${this.#recordBits}, not 24, 28 or 32`);
    this.ipVersion = version;
    this.#dataAt = (this.nodeCount * this.#recordBits) / 4 + separatorBytes;
    this.#dataEnd = metadataAt - metadataMarker.length;
    if (this.nodeCount < 1 || this.#dataAt > this.#dataEnd)
      throw corrupt(`the file is too short for a search tree of ${this.nodeCount} nodes`);
  }

  get byteLength(): number {
    return this.#bytes.length;
  }

  /** The number of keys and values that have been read or skipped so far, as a measure of work. */
  get steps(): number {
    return this.#steps;
  }

  /**
   * Returns a node's child for one address bit. A value below `nodeCount` is a node, `nodeCount` means no data, and a
   * larger value is a record (see `recordAt`).
   */
  child(node: number, bit: 0 | 1): number {
    const view = this.#view;
    switch (this.#recordBits) {
      case 24: {
        const at = node * 6 + bit * 3;
        return (view.getUint16(at) << 8) | view.getUint8(at + 2);
      }
      case 28: {
        const middle = view.getUint8(node * 7 + 3);
        return bit === 0
          ? ((middle & 0xf0) << 20) | (view.getUint32(node * 7) >>> 8)
          : view.getUint32(node * 7 + 3) & 0x0fff_ffff;
      }
      default:
        return view.getUint32(node * 8 + bit * 4);
    }
  }

  /**
   * Returns the offset of the record that a `child` value refers to.
   *
   * @throws DnsError `BadGeoData` if it is outside the data section
   */
  recordAt(child: number): number {
    const at = child - this.nodeCount - separatorBytes + this.#dataAt;
    if (at < this.#dataAt || at >= this.#dataEnd)
      throw corrupt("the search tree points outside the data section");
    return at;
  }

  /**
   * Returns the string or unsigned integer at a path of keys and indexes as a string, or `undefined` if there is none.
   *
   * @throws DnsError `BadGeoData` if the data along the path is corrupt or too large
   */
  field(recordAt: number, path: readonly string[]): string | undefined {
    this.#stepsMax = this.#steps + fieldStepsMax;
    let value = this.#head(this.#follow(recordAt));
    for (const key of path) {
      const at =
        value.kind === kind.map
          ? this.#mapValue(value, key)
          : value.kind === kind.array
            ? this.#arrayValue(value, key)
            : undefined;
      if (this.#steps > this.#stepsMax)
        throw tooLarge(path, `is not in the first ${fieldStepsMax} keys and values of its record`);
      if (at === undefined) return undefined;
      value = this.#head(this.#follow(at));
    }
    if (!scalarKinds.has(value.kind)) return undefined;
    if (value.size > fieldBytesMax) throw tooLarge(path, `has a value of over ${fieldBytesMax} bytes`);
    return value.kind === kind.text ? this.#text(value) : String(this.#number(value));
  }

  #mapValue(map: Head, key: string): number | undefined {
    let { at } = map;
    for (let left = map.size; left > 0 && this.#steps <= this.#stepsMax; left--) {
      const name = this.#head(this.#follow(at));
      at = this.#skip(at);
      // A UTF-16 code unit takes at most three bytes, so a longer name need not be decoded.
      if (name.kind === kind.text && name.size <= 3 * key.length && this.#text(name) === key) return at;
      at = this.#skip(at);
    }
    return undefined;
  }

  #arrayValue(array: Head, key: string): number | undefined {
    const index = /^\d{1,6}$/.test(key) ? Number(key) : array.size;
    if (index >= array.size) return undefined;
    return this.#skip(array.at, index);
  }

  #number({ at, size }: Head): number {
    let number = 0;
    for (let index = 0; index < size; index++) number = number * 256 + this.#bytes[at + index]!;
    return number;
  }

  #text({ at, size }: Head): string {
    return decoder.decode(this.#bytes.subarray(at, at + size));
  }

  /** Returns the offset of a value, following a pointer if there is one. Pointers cannot be chained. */
  #follow(at: number): number {
    const byte = this.#byte(at);
    if (byte >>> 5 !== kind.pointer) return at;
    const size = (byte >>> 3) & 3;
    let target = size === 3 ? 0 : byte & 7;
    for (let index = 1; index <= size + 1; index++) target = target * 256 + this.#byte(at + index);
    target += this.#dataAt + pointerBases[size]!;
    if (this.#byte(target) >>> 5 === kind.pointer) throw corrupt("a pointer points to another pointer");
    return target;
  }

  /** Returns the end offset of `count` values. Stops early past `#stepsMax`, which the caller must check. */
  #skip(from: number, count = 1): number {
    let at = from;
    for (let left = count; left > 0 && ++this.#steps <= this.#stepsMax; left--) {
      const byte = this.#byte(at);
      if (byte >>> 5 === kind.pointer) {
        at += 2 + ((byte >>> 3) & 3);
        continue;
      }
      const head = this.#head(at);
      ({ at } = head);
      if (head.kind === kind.map) left += 2 * head.size;
      else if (head.kind === kind.array) left += head.size;
      else if (head.kind !== kind.boolean) at += head.size;
    }
    return at;
  }

  #head(from: number): Head {
    let at = from;
    const byte = this.#byte(at++);
    const found = byte >>> 5 === kind.extended ? this.#byte(at++) + 7 : byte >>> 5;
    let size = byte & 31;
    if (size >= 29) {
      const bytes = size - 28;
      let more = 0;
      for (let index = 0; index < bytes; index++) more = more * 256 + this.#byte(at++);
      size = [29, 285, 65_821][bytes - 1]! + more;
    }
    const isCounted = found === kind.map || found === kind.array || found === kind.boolean;
    if (!isCounted && at + size > this.#dataEnd)
      throw corrupt("a value extends past the end of the data section");
    return { kind: found, size, at };
  }

  #byte(at: number): number {
    if (at < this.#dataAt || at >= this.#dataEnd) throw corrupt("a value is outside the data section");
    return this.#bytes[at]!;
  }
}

/** A value's type, its size (bytes, or entries of a map or array) and the offset of its payload. */
interface Head {
  readonly kind: number;
  readonly size: number;
  readonly at: number;
}

const decoder = new TextDecoder();

function corrupt(message: string): DnsError {
  return new DnsError("BadGeoData", message);
}

function tooLarge(path: readonly string[], problem: string): DnsError {
  return corrupt(
    `the field ${path.join(".")} ${problem}; use another field, or a database with smaller records`,
  );
}

/** Returns the offset after the last metadata marker in the final 128 KiB, or -1. */
function findMetadata(bytes: Uint8Array): number {
  const last = bytes.length - metadataMarker.length;
  for (let at = last; at >= Math.max(0, last - metadataBytesMax); at--)
    if (metadataMarker.every((byte, index) => bytes[at + index] === byte)) return at + metadataMarker.length;
  return -1;
}

function readNumber(read: (key: string) => string | undefined, key: string): number {
  const number = Number(read(key));
  if (!Number.isSafeInteger(number))
    throw corrupt(`the metadata has no valid ${key}; the file may be corrupt`);
  return number;
}
