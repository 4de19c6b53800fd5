import {
  apiVersionOf,
  freeze,
  metadataOf,
  objectKey,
  type ObjectLike,
  type ResourceType,
} from "@meridian/kube";
import { compactVersion, readingOf, type ObjectReading } from "../client/object-reading.ts";
import { JsonManagedFieldsRemover, dropManagedFields } from "./managed-fields.ts";
import { ObjectStore, type OnIndexError } from "./object-store.ts";
import { SlabArena } from "./slab-arena.ts";
import type { CompleteObject, DecodeMethod, Decoding, RawObject } from "./raw-object.ts";

/** See `InformerOptions.transformLarge`. */
export interface LargeTransform<T> {
  readonly aboveBytes: number;
  transform(object: T): T;
}

export interface RawCacheOptions<T> extends Omit<Decoding, "complete"> {
  readonly type: ResourceType;
  readonly transform: ((object: T) => T) | undefined;
  readonly transformLarge?: LargeTransform<T> | undefined;
  readonly onTransformError: (error: unknown, about: { readonly key: string }) => void;
  readonly onIndexError: OnIndexError;
}

const unchanged: unique symbol = Symbol("unchanged");

/** An informer's cache: the indexed store and the arena that holds the objects' bytes. */
export class RawCache<T extends ObjectLike> {
  readonly store: ObjectStore<T>;
  readonly #options: RawCacheOptions<T>;
  readonly #arena: SlabArena<T>;
  readonly #complete: CompleteObject;
  readonly #remover = new JsonManagedFieldsRemover();

  constructor(options: RawCacheOptions<T>) {
    this.#options = options;
    this.#complete = completeObject(options.type);
    const { onMalformed, omitSpecAboveBytes } = options;
    this.#arena = new SlabArena<T>(this.#complete, { onMalformed, omitSpecAboveBytes });
    this.store = new ObjectStore<T>(options.onIndexError);
  }

  get bytes(): number {
    return this.#arena.bytes;
  }

  get isEmpty(): boolean {
    return this.store.size === 0;
  }

  /** Fills an empty cache, taking ownership of the map. */
  adopt(objects: Map<string, RawObject<T>>): void {
    this.store.adopt(objects);
  }

  entries(): IterableIterator<[string, RawObject<T>]> {
    return this.store.entries();
  }

  objects(): IterableIterator<RawObject<T>> {
    return this.store.objects();
  }

  get(key: string): RawObject<T> | undefined {
    return this.store.raw(key);
  }

  put(key: string, object: RawObject<T>, read?: DecodeMethod): void {
    this.store.put(key, object, read);
  }

  delete(key: string): void {
    this.store.delete(key);
  }

  hold(object: RawObject<T>): void {
    this.#arena.hold(object);
  }

  release(object: RawObject<T>): void {
    this.#arena.release(object);
  }

  /** Transforms an object and copies it into the arena. Pass the existing `key` string, if any, to share it. */
  keep(reading: ObjectReading, key: string = reading.key): RawObject<T> {
    const object = this.#keepTransformed(reading, key);
    this.#remover.release();
    const { transformLarge } = this.#options;
    if (transformLarge === undefined || object.length <= transformLarge.aboveBytes) return object;
    const smaller = this.#keepResult(reading, key, () => {
      const whole = object.decodeOnce();
      const value = transformLarge.transform(whole);
      return value === whole ? unchanged : value;
    });
    if (smaller !== undefined) this.release(object);
    return smaller ?? object;
  }

  #keepTransformed(reading: ObjectReading, key: string): RawObject<T> {
    const { transform } = this.#options;
    if (transform === undefined) return this.#keepWithDecoded(reading, key, reading.decoded);
    const cut = transform === dropManagedFields ? this.#cut(reading) : undefined;
    if (cut !== undefined)
      return this.#keepWithDecoded(cut, key, reading.decoded && transform(reading.decoded as T));
    return (
      this.#keepResult(reading, key, () => transform(this.#decode(reading))) ?? this.#arena.put(reading, key)
    );
  }

  /** Adds an object that has already been transformed. */
  restore(reading: ObjectReading): void {
    this.put(reading.key, this.#arena.put(reading, reading.key));
  }

  #keepWithDecoded(reading: ObjectReading, key: string, decoded: unknown): RawObject<T> {
    const object = this.#arena.put(reading, key);
    if (decoded !== undefined) object.rememberParsed(decoded as object);
    return object;
  }

  #cut(reading: ObjectReading): ObjectReading | undefined {
    const { withoutManagedFields } = reading.format;
    return withoutManagedFields === undefined ? this.#remover.cut(reading) : withoutManagedFields(reading);
  }

  #decode({ format, octets: bytes, start, end, decoded }: ObjectReading): T {
    return this.#complete(decoded === undefined ? format.decode(bytes, start, end) : { ...decoded }) as T;
  }

  /** `undefined` if the transform changes nothing or fails. The object is then cached untransformed, which is better than omitting it. */
  #keepResult(
    reading: ObjectReading,
    key: string,
    transform: () => T | typeof unchanged,
  ): RawObject<T> | undefined {
    try {
      const value = transform();
      if (value === unchanged) return undefined;
      const { uid = "", resourceVersion = "" } = metadataOf(value);
      const same =
        objectKey(metadataOf(value)) === reading.key &&
        compactVersion(resourceVersion) === reading.version &&
        uid === reading.octets.toString("utf8", reading.uidStart, reading.uidEnd);
      if (!same) throw new Error("a transform must not change name, namespace, uid or resourceVersion");
      const object = this.#arena.put(readingOf(freeze(value)), key);
      object.remember(value);
      return object;
    } catch (error) {
      this.#options.onTransformError(error, { key: reading.key });
      return undefined;
    }
  }
}

/** List items of built-in types omit `apiVersion` and `kind`. */
function completeObject(type: ResourceType): CompleteObject {
  const { kind } = type;
  const apiVersion = apiVersionOf(type);
  return (value) => {
    const object = value as { kind?: string; apiVersion?: string };
    object.kind ??= kind;
    object.apiVersion ??= apiVersion;
    return object;
  };
}
