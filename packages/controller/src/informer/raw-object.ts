import { freeze, objectKey, type ObjectMeta } from "@meridian/kube";
import { messageOf } from "@meridian/runtime";
import { freeBytes } from "@meridian/runtime/internal";
import { ControllerError } from "../controller-error.ts";
import { memberOf, skipValue, unsure } from "../client/json-scan.ts";
import type { CompactVersion, ObjectFormat, ObjectReading } from "../client/object-reading.ts";

/** An append-only buffer of encoded objects. */
export interface Slab {
  readonly bytes: Buffer;
  readonly objects: RawObject<unknown>[];
  readonly decoding: Decoding;
  /** Bytes written so far. */
  filled: number;
  /** Bytes of objects that are still referenced. */
  live: number;
}

/** How the objects of one cache are decoded. */
export interface Decoding {
  readonly complete: CompleteObject;
  readonly onMalformed?: OnMalformed | undefined;
  /** See `InformerOptions.omitSpecAboveBytes`. */
  readonly omitSpecAboveBytes?: number | undefined;
}

/** Fills in the `apiVersion` and `kind` that list items omit, and returns the object. */
export type CompleteObject = (value: unknown) => unknown;

/** Called when an object's bytes first turn out to be invalid JSON. Validating on arrival would cost as much as decoding. */
export type OnMalformed = (error: ControllerError, object: RawObject<unknown>) => void;

/** `decode` suits an object that is about to be read again, and `decodeOnce` one of many that are read in one job. */
export type DecodeMethod = "decode" | "decodeOnce";

/** Objects whose bytes are invalid JSON. A set, because a field would enlarge every object. */
const malformed = new WeakSet<RawObject<unknown>>();
/** The memoized results of `decodeForEvent` that have no spec. */
const withoutSpec = new WeakMap<RawObject<unknown>, WeakRef<object>>();
/** A spec that takes less than this share of its object is faster to parse than to cut out. */
const cutSpecShareMin = 1 / 16;
const specName = Buffer.from('spec"');

/**
 * One version of an object, stored as the bytes that the server sent, which take a fraction of the decoded size. It is
 * decoded on demand, and the decoded value is shared for as long as any reader holds it.
 */
export class RawObject<T> {
  /** `namespace/name`, or `name`. */
  readonly key: string;
  readonly version: CompactVersion;
  /** The location of the bytes. Compaction changes it. */
  slab: Slab;
  at: number;
  readonly length: number;
  /** Offset of the UID, relative to `at`. */
  readonly #uidAt: number;
  readonly #uidLength: number;
  readonly #format: ObjectFormat;
  /** Reference count: the cache, plus listeners with undelivered notifications. */
  holders = 0;
  #memo: WeakRef<object> | undefined;

  constructor(
    reading: ObjectReading,
    place: { readonly key: string; readonly slab: Slab; readonly at: number },
  ) {
    this.key = place.key;
    this.version = reading.version;
    this.slab = place.slab;
    this.at = place.at;
    this.length = reading.end - reading.start;
    this.#uidAt = reading.uidStart - reading.start;
    this.#uidLength = reading.uidEnd - reading.uidStart;
    this.#format = reading.format;
  }

  /** Valid until the cache next changes. */
  get encoded(): Uint8Array {
    return this.slab.bytes.subarray(this.at, this.at + this.length);
  }

  /** The version as a string, or "" if the object has none. */
  get resourceVersion(): string {
    return String(this.version);
  }

  /**
   * Returns the deeply frozen, shared object.
   *
   * @throws ControllerError `MalformedResponse` if it cannot be decoded, or has duplicate identity fields that disagree
   */
  decode(): T {
    const value = this.decodeOnce();
    if (this.memoized === undefined) this.remember(value as object);
    return value;
  }

  /**
   * Like `decode`, but does not memoize. A WeakRef keeps its target alive until the end of the current job, which is
   * expensive when many objects are decoded at once.
   */
  decodeOnce(): T {
    return this.memoized ?? this.#finish(this.#parse(this.slab.bytes, this.at, this.at + this.length));
  }

  /** Whether this is a JSON object, as opposed to protobuf. */
  get isJson(): boolean {
    return this.slab.bytes[this.at] === "{".charCodeAt(0);
  }

  /** Whether `decodeForEvent` leaves out the spec. */
  get omitsSpec(): boolean {
    return this.length > (this.slab.decoding.omitSpecAboveBytes ?? Infinity) && this.isJson;
  }

  /** Decodes the object for a filter, an index or a handler. */
  decodeForEvent(read: DecodeMethod): T {
    const value = this.omitsSpec ? this.#decodeWithoutSpec() : this.decodeOnce();
    if (read === "decode") this.rememberForEvent(value);
    return value;
  }

  /** Memoizes a result of `decodeForEvent`. It then stays in memory until the next major garbage collection. */
  rememberForEvent(value: T): void {
    if (!this.omitsSpec) {
      if (this.memoized === undefined) this.remember(value as object);
    } else if (withoutSpec.get(this)?.deref() === undefined) {
      withoutSpec.set(this, new WeakRef(value as object));
    }
  }

  #decodeWithoutSpec(): T {
    const known = withoutSpec.get(this)?.deref();
    if (known !== undefined) return known as T;
    const whole = this.slab.bytes.subarray(this.at, this.at + this.length);
    const json = withoutLargeSpec(whole);
    const { spec: _, ...rest } = this.#parse(json, 0, json.length) as { readonly spec?: unknown };
    if (json !== whole) freeBytes(json);
    return this.#finish(rest);
  }

  #finish(parsed: unknown): T {
    const value = this.slab.decoding.complete(parsed) as { readonly metadata?: ObjectMeta | null };
    // With duplicate fields, the scanner takes the first and JSON.parse the last. Never confuse two objects.
    const differing = this.#differingField(value.metadata ?? {});
    if (differing !== undefined) {
      const message = `object ${this.key} is inconsistent: its ${differing} differs after full decoding`;
      throw new ControllerError("MalformedResponse", message);
    }
    return freezeTree(value) as T;
  }

  #parse(bytes: Buffer, start: number, end: number): unknown {
    try {
      return this.#format.decode(bytes, start, end);
    } catch (cause) {
      const message = `cannot decode ${this.key}: ${messageOf(cause)}`;
      const error = new ControllerError("MalformedResponse", message, { cause });
      // Only a syntax error is damage in transit. After any other, a relist would bring the same bytes.
      if (cause instanceof Error && cause.cause instanceof SyntaxError && !malformed.has(this)) {
        malformed.add(this);
        this.slab.decoding.onMalformed?.(error, this);
      }
      throw error;
    }
  }

  #differingField(metadata: ObjectMeta): "name" | "resourceVersion" | "uid" | undefined {
    if (objectKey(metadata) !== this.key) return "name";
    const { uid, resourceVersion = "" } = metadata;
    if (String(resourceVersion) !== String(this.version)) return "resourceVersion";
    const from = this.at + this.#uidAt;
    const read = this.slab.bytes.toString("utf8", from, from + this.#uidLength);
    const text = typeof uid === "string" ? uid : "";
    // The scanned UID is raw JSON, in which special characters are escaped.
    return read === text || `"${read}"` === JSON.stringify(text) ? undefined : "uid";
  }

  /** The decoded value, if it is still memoized. Decodes nothing. */
  get memoized(): T | undefined {
    return this.#memo?.deref() as T | undefined;
  }

  /** Memoizes the decoded value, which must equal what `decode` would return. */
  remember(value: object): void {
    this.#memo = new WeakRef(value);
  }

  /** Like `remember`, for a value that was parsed from the same JSON. If `decode` would refuse it, it is ignored. */
  rememberParsed(parsed: object): void {
    const value = freeze(
      this.slab.decoding.complete({ ...parsed }) as { readonly metadata?: ObjectMeta | null },
    );
    if (this.#differingField(value.metadata ?? {}) === undefined) this.remember(value);
  }

  /** Whether both have the same UID, as opposed to one being recreated under the same name. */
  hasUidOf(other: RawObject<T>): boolean {
    return sameBytes(
      { bytes: this.slab.bytes, start: this.at + this.#uidAt, length: this.#uidLength },
      { bytes: other.slab.bytes, start: other.at + other.#uidAt, length: other.#uidLength },
    );
  }

  /** Whether `reading` has the same UID and resource version. False if there is no version, or the bytes are malformed. */
  isStateOf(reading: ObjectReading): boolean {
    return (
      this.version === reading.version &&
      this.version !== "" &&
      sameBytes(
        { bytes: this.slab.bytes, start: this.at + this.#uidAt, length: this.#uidLength },
        { bytes: reading.octets, start: reading.uidStart, length: reading.uidEnd - reading.uidStart },
      ) &&
      !malformed.has(this)
    );
  }
}

/** Replaces the value of `spec` with null. Returns `json` itself if it is unusual, or if the spec is too small to be worth a copy. */
function withoutLargeSpec(json: Buffer): Buffer {
  const spec = memberOf(json, 1, specName);
  if (typeof spec !== "object") return json;
  const end = skipValue(json, spec.value);
  if (end === unsure || end - spec.value < cutSpecShareMin * json.length) return json;
  return Buffer.concat([json.subarray(0, spec.value), Buffer.from("null"), json.subarray(end)]);
}

interface ByteRange {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly length: number;
}

function sameBytes(a: ByteRange, b: ByteRange): boolean {
  if (a.length !== b.length) return false;
  for (let at = 0; at < a.length; at++) if (a.bytes[a.start + at] !== b.bytes[b.start + at]) return false;
  return true;
}

/** Deeply freezes a freshly parsed value. Assumes that it has no shared or already frozen parts. */
export function freezeTree<T extends object>(value: T): T {
  try {
    return freezeParts(value);
  } catch (error) {
    // API servers accept objects nested 10,000 levels deep, which overflows the stack.
    if (!(error instanceof RangeError)) throw error;
    return freezeDeepTree(value);
  }
}

function freezeParts<T extends object>(value: T): T {
  if (Array.isArray(value)) {
    for (const part of value as readonly unknown[])
      if (typeof part === "object" && part !== null) freezeParts(part);
  } else {
    for (const name in value) {
      const part = value[name];
      if (typeof part === "object" && part !== null) freezeParts(part);
    }
  }
  return Object.freeze(value);
}

/** A slower, iterative version of `freezeParts`. */
function freezeDeepTree<T extends object>(value: T): T {
  const open: object[] = [value];
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    for (const part of Object.values(next) as readonly unknown[])
      if (typeof part === "object" && part !== null) open.push(part);
    Object.freeze(next);
  }
  return value;
}
