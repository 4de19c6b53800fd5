import type { ObjectLike } from "@meridian/kube";
import type { ObjectReading } from "../client/object-reading.ts";
import { ControllerError } from "../controller-error.ts";
import { compareVersions } from "../reflector/compare-versions.ts";
import type { Reflector } from "../reflector/reflector.ts";
import type { ReflectorTarget } from "../reflector/reflector-options.ts";
import type { CacheFilter, FetchOmittedOptions } from "./cache-filter.ts";
import type { Change } from "./delivery.ts";
import type { RawCache } from "./raw-cache.ts";
import type { DecodeMethod, RawObject } from "./raw-object.ts";

export interface CachePartitionOptions<T> {
  /** If absent, the partition is the whole cache. */
  readonly namespace?: string | undefined;
  readonly filter?: CacheFilter<T> | undefined;
  readonly onFilterError: (error: unknown, about: { readonly key: string }) => void;
  /** Called when the partition first syncs. */
  readonly onComplete: () => void;
  readonly onChanges: (changes: readonly Change<T>[]) => void;
  readonly onProgress: () => void;
}

/** The part of a cache that one reflector maintains: the whole cache, or one namespace. */
export class CachePartition<T extends ObjectLike> implements ReflectorTarget {
  readonly #cache: RawCache<T>;
  readonly #options: CachePartitionOptions<T>;
  /** The key prefix of this partition. */
  readonly #prefix: string;
  /** Objects of the list in progress. Unchanged objects are shared with the cache. */
  #collected = new Map<string, RawObject<T>>();
  /** Keys of the list in progress whose objects are not in `#collected` because of the filter. */
  readonly #omitted = new Set<string>();
  /** For each running `fetchOmitted`, the keys that have had an event since it began. */
  readonly #fetches = new Set<Set<string>>();
  #complete = false;
  /** The object from the last `versionOf` call, which saves a lookup in `apply`. */
  #lastLookup: RawObject<T> | undefined;

  constructor(cache: RawCache<T>, options: CachePartitionOptions<T>) {
    this.#cache = cache;
    this.#options = options;
    this.#prefix = options.namespace === undefined ? "" : `${options.namespace}/`;
  }

  get isComplete(): boolean {
    return this.#complete;
  }

  covers(key: string): boolean {
    return key.startsWith(this.#prefix);
  }

  /** Marks the partition as synced. Call it once. */
  complete(): void {
    this.#complete = true;
    this.#options.onComplete();
  }

  collect(reading: ObjectReading): void {
    const { key } = reading;
    const stored = this.#cache.isEmpty ? undefined : this.#cache.get(key);
    const object = stored?.isStateOf(reading) === true ? stored : this.#cache.keep(reading, stored?.key);
    if (this.#admit(object, object !== stored)) this.#collect(object.key, object);
    else this.#omitted.add(object.key);
  }

  /** Adds an object that has already been transformed. */
  restore(reading: ObjectReading): void {
    this.#cache.restore(reading);
    this.#admit(this.#cache.get(reading.key)!, false);
  }

  uncollect(key: string): void {
    this.#drop(key);
    this.#collected.delete(key);
    this.#omitted.delete(key);
  }

  evict(key: string): void {
    if (this.#collected.has(key)) {
      this.uncollect(key);
      this.#omitted.add(key);
    }
    const before = this.#cache.get(key);
    if (before === undefined) return;
    this.#lastLookup = undefined;
    this.#cache.delete(key);
    this.#options.onChanges([{ key, before, after: undefined }]);
    this.#cache.release(before);
  }

  /** Adds the listed objects that are not cached. Those that change meanwhile are left to the watch. */
  async fetchOmitted(
    reflector: Pick<Reflector, "listBesideWatch" | "version">,
    { isWanted = () => true, keys }: FetchOmittedOptions,
    signal: AbortSignal,
  ): Promise<void> {
    const changed = new Set<string>();
    this.#fetches.add(changed);
    const offer = (reading: ObjectReading): void => {
      const { key, version } = reading;
      if (!this.#fetches.has(changed) || changed.has(key) || this.#cache.get(key) !== undefined) return;
      // A relist that has passed the object would undo this.
      if (this.#collected.has(key) || this.#omitted.has(key)) return;
      const isAheadOfWatch =
        reflector.version === "" || (compareVersions(String(version), reflector.version) ?? 0) > 0;
      if (!isAheadOfWatch && isWanted(key)) this.apply("ADDED", reading);
    };
    try {
      await reflector.listBesideWatch(offer, { signal, keys });
    } finally {
      this.#fetches.delete(changed);
    }
  }

  discard(): void {
    for (const key of this.#collected.keys()) this.#drop(key);
    this.#collected = new Map();
    this.#omitted.clear();
  }

  replace(): void {
    // Their lists may be older than this one.
    this.#fetches.clear();
    const collected = this.#collected;
    this.#options.filter?.onListed(
      (key) => this.covers(key) && !collected.has(key) && !this.#omitted.has(key),
    );
    this.#collected = new Map();
    this.#omitted.clear();
    if (!this.#complete && this.#cache.isEmpty) {
      this.#cache.adopt(collected);
      return this.complete();
    }
    const changes: Change<T>[] = [];
    const replaced: RawObject<T>[] = [];
    for (const [key, before] of this.#cache.entries()) {
      if (collected.has(key) || !this.covers(key)) continue;
      this.#cache.delete(key);
      replaced.push(before);
      changes.push({ key, before, after: undefined });
    }
    for (const [key, after] of collected) {
      const before = this.#cache.get(key);
      if (before === after) continue;
      this.#cache.put(key, after);
      if (this.#complete) changes.push({ key, before, after });
      if (before !== undefined) replaced.push(before);
    }
    if (this.#complete) this.#options.onChanges(changes);
    else this.complete();
    for (const before of replaced) this.#cache.release(before);
  }

  apply(type: "ADDED" | "MODIFIED" | "DELETED", reading: ObjectReading): void {
    const { key } = reading;
    for (const changed of this.#fetches) changed.add(key);
    // The reflector has usually just called `versionOf` for this key.
    const before = this.#lastLookup?.key === key ? this.#lastLookup : this.#cache.get(key);
    this.#lastLookup = undefined;
    if (type !== "DELETED") {
      if (before?.isStateOf(reading) === true) return;
      const after = this.#cache.keep(reading, before?.key);
      if (!this.#admit(after, true, "decode")) return;
      this.#cache.put(after.key, after, "decode");
      this.#options.onChanges([{ key: after.key, before, after }]);
    } else {
      this.#options.filter?.onDelete(key);
      // Handlers never saw this object, so they get no delete event.
      if (before === undefined) return;
      const final = this.#cache.keep(reading, before.key);
      this.#cache.delete(key);
      this.#options.onChanges([{ key: before.key, before, after: undefined, final }]);
      this.#cache.release(final);
    }
    if (before !== undefined) this.#cache.release(before);
  }

  versionOf(key: string): string | undefined {
    this.#lastLookup = this.#cache.get(key);
    return this.#lastLookup?.resourceVersion;
  }

  progressed(): void {
    this.#options.onProgress();
  }

  /**
   * If the filter refuses an object, its other versions are evicted too.
   *
   * @param isNew whether only the caller holds it
   */
  #admit(object: RawObject<T>, isNew: boolean, read: DecodeMethod = "decodeOnce"): boolean {
    const { filter } = this.#options;
    if (filter === undefined) return true;
    let isAdmitted = true;
    try {
      const value = object.decodeForEvent("decodeOnce");
      isAdmitted = filter.admits(value, object.encoded);
      // Memoizing refused objects would let a flood of them cause one major garbage collection after another.
      if (isAdmitted && read === "decode") object.rememberForEvent(value);
    } catch (error) {
      // Damaged bytes fail the request, so that they are fetched again. One odd object must not.
      if (error instanceof ControllerError && error.code === "MalformedResponse") {
        if (isNew) this.#cache.release(object);
        throw error;
      }
      this.#options.onFilterError(error, { key: object.key });
    }
    if (isAdmitted) return true;
    if (isNew) this.#cache.release(object);
    this.evict(object.key);
    return false;
  }

  #collect(key: string, object: RawObject<T>): void {
    // Pages of one list normally do not overlap.
    if (this.#collected.has(key)) this.#drop(key);
    this.#collected.set(key, object);
  }

  /** Releases a collected object, unless it is shared with the cache. */
  #drop(key: string): void {
    const collected = this.#collected.get(key);
    if (collected !== undefined && this.#cache.get(key) !== collected) this.#cache.release(collected);
  }
}
