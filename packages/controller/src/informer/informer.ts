import { setMaxListeners } from "node:events";
import type { KubeObject, ObjectLike, ResourceType } from "@meridian/kube";
import type { Clock, Logger, Random } from "@meridian/runtime";
import type { MapLimit } from "../client/map-limit.ts";
import { readingOf } from "../client/object-reading.ts";
import { describeTarget } from "../client/resource-path.ts";
import type { WireFormat } from "../client/wire-format.ts";
import { ControllerError } from "../controller-error.ts";
import { deadlineSignal } from "../deadline-signal.ts";
import { compareVersions } from "../reflector/compare-versions.ts";
import { Reflector } from "../reflector/reflector.ts";
import type {
  CollectionClient,
  FailureNotice,
  FailureVerdict,
  ReflectorCounts,
} from "../reflector/reflector-options.ts";
import type { CacheFilter, FetchOmittedOptions } from "./cache-filter.ts";
import { CachePartition } from "./cache-partition.ts";
import type { Change } from "./delivery.ts";
import { HandlerListener } from "./handler-listener.ts";
import type { HandlerRegistration, InformerHandler } from "./informer-handler.ts";
import type { IndexFunction, Lister } from "./lister.ts";
import { RawCache, type LargeTransform } from "./raw-cache.ts";
import { SlicedDecoder } from "./sliced-decoder.ts";
import { VersionWaiters } from "./version-waiters.ts";

/** The parts of the runtime that an informer uses. */
export interface InformerRuntime {
  readonly clock: Pick<Clock, "monotonicMs" | "after" | "sleep" | "garbageCollection" | "yieldWithPriority">;
  readonly random: Pick<Random, "float">;
  readonly log: Logger;
  /** Notified of every informer that runs with this runtime. */
  readonly informerObserver?: InformerObserver | undefined;
  /** Makes every informer with this runtime check whether the server was restored from a backup, each time it resumes a watch. Default: false. */
  readonly detectsRestores?: boolean | undefined;
}

/** What an `InformerObserver` can use of an informer. */
export type ObservedInformer = Pick<
  Informer,
  "id" | "type" | "status" | "encoded" | "restore" | "relist" | "retryNow"
>;

/** Tracks a program's running informers, for example to save their caches and restore them after a restart. */
export interface InformerObserver {
  onRun(informer: ObservedInformer): void;
  onStop(informer: ObservedInformer): void;
}

/** Selects the objects to cache. */
export interface InformerSelection {
  /** Default: all namespaces. */
  readonly namespace?: string;
  /** Caches several namespaces with one watch each, for clients without cluster-wide RBAC permissions. */
  readonly namespaces?: readonly [string, ...string[]];
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
}

/** Options for an `Informer`. */
export interface InformerOptions<T extends ObjectLike = KubeObject> extends InformerSelection {
  readonly client: CollectionClient;
  readonly type: ResourceType<T>;
  /**
   * Transforms each object before it is cached, usually to save memory. It must not change the name, namespace, UID or
   * resource version. Any transform except `dropManagedFields` decodes and re-encodes each object on arrival.
   */
  readonly transform?: (object: T) => T;
  /**
   * A further transform for objects of over `aboveBytes`, so that smaller ones cost nothing. An object that it returns unchanged
   * is not encoded again.
   */
  readonly transformLarge?: LargeTransform<T>;
  /** Omits objects from the cache. Each object is then decoded on arrival. Default: all are cached. */
  readonly filter?: CacheFilter<T>;
  /** Default resync period for handlers, in milliseconds (at least 1000). Default: no resync. */
  readonly resyncMs?: number;
  /** Objects per page of a list. Default 500. */
  readonly pageSize?: number;
  /**
   * Uses a streaming list (WatchList) for the initial sync if the server supports it. Default false, because a regular
   * list is also read incrementally and costs less.
   */
  readonly watchList?: boolean;
  /**
   * A format to request instead of JSON, such as `protobuf` from `@meridian/controller/protobuf`. Unsupported kinds and
   * servers fall back to JSON.
   */
  readonly wireFormat?: WireFormat;
  /**
   * Accepts gzip-compressed lists, as client-go does. Default true. Disable it for incompressible data such as Secrets,
   * or if the network is faster than the compression.
   */
  readonly compressed?: boolean;
  /**
   * Watches over a second connection, which only watches with this option share. Their events then do not queue behind
   * large objects in other responses. Default false.
   */
  readonly secondConnection?: boolean;
  /**
   * Whether to decode JSON objects of over 256 KiB in slices when their watch events arrive, and their previous versions
   * before a handler gets those. Later events wait meanwhile, and consecutive updates of one object are merged.
   * The watch pauses while more than 1 MiB of other events is queued.
   * Use it if a filter, index or handler decodes every object. A transform then gets a frozen object. Default false.
   */
  readonly decodeAhead?: boolean;
  /**
   * Whether to log a warning while objects of over 16 KiB arrive more than 2 s late. To measure that, the informer lists one
   * object after each 4 MiB of them, at most once per second. Default false.
   */
  readonly logsBacklog?: boolean;
  /**
   * The filter, indexes and handlers get a larger JSON object without its `spec`, so that its events cost little. `lister`
   * still returns whole objects. Use it instead of `decodeAhead` if they need only metadata and status. Default: no limit.
   */
  readonly omitSpecAboveBytes?: number;
  /**
   * Truncates the maps in a JSON object's `metadata` and `spec` before it is decoded, and may empty its `managedFields`.
   * `truncatedMapOf` identifies such an object, and `client.update` rejects it. Default: no limit.
   */
  readonly mapLimit?: MapLimit;
  /**
   * Called for each failed list or watch. Returning `stop` makes `run` reject with the error. By default every failure
   * is retried: even a 403 clears once the RBAC permission is granted.
   */
  readonly onFailure?: (error: unknown, about: FailureNotice) => FailureVerdict;
}

/** An informer's state and counters, for health checks and diagnostics. */
export interface InformerStatus extends ReflectorCounts {
  readonly objects: number;
  /** Memory allocated for the encoded objects. Excludes decoded objects. */
  readonly bytes: number;
  /** The cache's resource version, or the oldest one with several namespaces. Empty before the first sync. */
  readonly version: string;
  /** Whether a watch is open. With several namespaces, all of their watches must be. */
  readonly connected: boolean;
  readonly hasSynced: boolean;
  /** The number of relists after the initial sync, caused by an expired resource version or an inconsistent watch. */
  readonly resyncs: number;
  /**
   * Milliseconds since the last list, event or bookmark, or Infinity before the first. It grows while the informer is
   * disconnected, and also between bookmarks on an idle watch.
   */
  readonly lagMs: number;
  /** The most recent list or watch failure. It is not cleared on recovery. */
  readonly lastFailure: { readonly message: string; readonly agoMs: number } | undefined;
  /** The number of errors thrown by handlers, transforms, the filter and index functions. */
  readonly handlerErrors: number;
}

/** The same minimum resync period as in client-go. */
const resyncMsMin = 1_000;

interface ResyncSchedule {
  readonly resyncMs: number | undefined;
  cancelResync: () => void;
}

/**
 * A local cache of one resource, kept up to date by list and watch and shared by any number of readers.
 *
 * Once synced, the cache at a resource version equals the server's collection at that version. A broken watch resumes
 * without a gap. After 410 Gone the informer relists and notifies handlers only of the differences. An out-of-order
 * event is dropped if the cache has that object at the same or a newer version, and otherwise causes a relist. This
 * check compares resource versions as decimal numbers, as Kubernetes allows since 1.35; it is skipped for non-numeric
 * versions.
 *
 * Objects are stored as the bytes that the server sent and decoded on demand. A decoded object is frozen, and shared
 * for as long as any reader holds it.
 *
 * ```ts
 * const services = new Informer<Service>(runtime, { client, type: serviceType });
 * services.addHandler(enqueueKeys(controller));
 * const running = services.run(signal);
 * await services.synced;
 * services.lister.list("default");
 * ```
 */
export class Informer<T extends ObjectLike = KubeObject> {
  readonly type: ResourceType<T>;
  /** Equal for informers that select the same objects in the same API version. */
  readonly id: string;
  readonly lister: Lister<T>;
  /** Resolves when the cache first syncs. Never rejects. */
  readonly synced: Promise<void>;
  readonly #clock: InformerRuntime["clock"];
  readonly #log: Logger;
  readonly #options: InformerOptions<T>;
  readonly #reflectors: readonly Reflector[];
  readonly #partitions: CachePartition<T>[] = [];
  readonly #observer: InformerObserver | undefined;
  readonly #cache: RawCache<T>;
  readonly #decoder = new SlicedDecoder();
  readonly #listeners = new Map<HandlerListener<T>, ResyncSchedule>();
  readonly #waiters = new VersionWaiters((version) => this.hasReached(version));
  readonly #synced = Promise.withResolvers<void>();
  /** The number of partitions that have not synced yet. */
  #incomplete: number;
  /** Set while the informer runs. */
  #runSignal: AbortSignal | undefined;
  #handlerErrors = 0;

  constructor(runtime: InformerRuntime, options: InformerOptions<T>) {
    const { type, namespace, namespaces = [namespace] } = options;
    const places = [...new Set(namespaces)];
    this.type = type;
    const { labelSelector, fieldSelector } = options;
    this.id = JSON.stringify([type.group, type.version, type.plural, places, labelSelector, fieldSelector]);
    this.#observer = runtime.informerObserver;
    this.#clock = runtime.clock;
    this.#log = runtime.log.child({ informer: describeTarget(type, { namespace: places.join(",") }) });
    this.#options = options;
    this.#cache = new RawCache<T>({
      type,
      transform: options.transform,
      transformLarge: options.transformLarge,
      omitSpecAboveBytes: options.omitSpecAboveBytes,
      onTransformError: (error, about) => this.#report("transform failed", error, about),
      onIndexError: (error, about) => this.#report("index function failed", error, about),
      onMalformed: (error, object) => {
        if (this.#cache.get(object.key) !== object) return;
        this.#reflectors[this.#partitions.findIndex((part) => part.covers(object.key))]?.relist(error);
      },
    });
    this.lister = this.#cache.store;
    this.synced = this.#synced.promise;
    this.#incomplete = places.length;
    this.#reflectors = places.map((place) => this.#reflector(runtime, place, places.length > 1));
  }

  /** True once the cache has synced. It stays true if the server becomes unreachable; see `connected` and `lagMs`. */
  get hasSynced(): boolean {
    return this.#incomplete === 0;
  }

  /** See `InformerStatus`. */
  get version(): string {
    return this.#reflectors.map(({ version }) => version).reduce(older);
  }

  /** See `InformerStatus`. */
  get connected(): boolean {
    return this.#reflectors.every(({ connected }) => connected);
  }

  /** See `InformerStatus`. */
  get resyncs(): number {
    return this.#reflectors.reduce((sum, { counts }) => sum + Math.max(0, counts.replaces - 1), 0);
  }

  /** See `InformerStatus`. */
  lagMs(): number {
    return Math.max(...this.#reflectors.map((reflector) => reflector.silentMs()));
  }

  get status(): InformerStatus {
    return {
      ...this.#reflectors.map(({ counts }) => counts).reduce(sumOf),
      objects: this.#cache.store.size,
      bytes: this.#cache.bytes,
      version: this.version,
      connected: this.connected,
      hasSynced: this.hasSynced,
      resyncs: this.resyncs,
      lagMs: this.lagMs(),
      lastFailure: this.#lastFailure(),
      handlerErrors: this.#handlerErrors,
    };
  }

  /**
   * Whether the cache has reached a resource version of the same resource, such as one returned by a write. If so, it
   * reflects that write or a later one. Non-numeric versions must be equal.
   */
  hasReached(version: string): boolean {
    return this.#reflectors.every((reflector) => {
      const order = reflector.version === "" ? undefined : compareVersions(reflector.version, version);
      return order !== undefined && order >= 0;
    });
  }

  /**
   * Resolves when `hasReached(version)` is true, so that a controller can read its own write from the cache. If the
   * selectors exclude the written object, this waits for the next event or bookmark, which can take a minute.
   *
   * ```ts
   * const written = await createOrUpdate(client, type, { desired, signal });
   * await informer.waitForVersion(written.object.metadata.resourceVersion, { signal });
   * ```
   *
   * @throws the signal's reason; ControllerError `NoVersion` if `version` is missing or empty
   */
  async waitForVersion(
    version: string | undefined,
    options: { readonly signal: AbortSignal },
  ): Promise<void> {
    if (version === undefined || version === "") {
      throw new ControllerError(
        "NoVersion",
        `resourceVersion must not be empty; pass metadata.resourceVersion from the server's response`,
      );
    }
    await this.#waiters.wait(version, options.signal);
  }

  /**
   * Adds an event handler at any time. It receives an add for each cached object and then every later change, without
   * gaps or duplicates. Calls start once the informer runs.
   */
  addHandler(handler: InformerHandler<T>, options: { readonly resyncMs?: number } = {}): HandlerRegistration {
    const listener = new HandlerListener<T>(handler, {
      clock: this.#clock,
      objects: this.#cache,
      decoder: this.#options.decodeAhead === true ? this.#decoder : undefined,
      stopped: this.#runSignal === undefined,
      onError: (error, about) => this.#report("handler failed", error, about),
      onRemove: (removed) => {
        this.#listeners.get(removed)?.cancelResync();
        this.#listeners.delete(removed);
      },
    });
    const resyncMs = options.resyncMs ?? this.#options.resyncMs;
    this.#listeners.set(listener, {
      resyncMs: resyncMs === undefined ? undefined : Math.max(resyncMs, resyncMsMin),
      cancelResync: noop,
    });
    if (this.#runSignal !== undefined) this.#scheduleResync(listener);
    if (this.hasSynced) listener.present(this.#cache.objects());
    return listener;
  }

  /**
   * Indexes all current and future objects. Each object is then decoded on arrival.
   *
   * @throws ControllerError `IndexConflict`
   */
  addIndex(name: string, valuesOf: IndexFunction<T>): void {
    this.#cache.store.addIndex(name, valuesOf);
  }

  /**
   * Returns a live map from object keys to values that are computed on arrival, for readers that need a small part of
   * many objects and cannot afford to decode them. `undefined` values are left out.
   *
   * @param name identifies `summaryOf` in the log if it throws
   */
  addSummaries<S>(name: string, summaryOf: (object: T) => S | undefined): ReadonlyMap<string, S> {
    return this.#cache.store.addSummaries(name, summaryOf);
  }

  /**
   * Like `lister.get`, but does not keep the decoded object for the next call. That saves memory
   * when each of many objects is read once.
   */
  getOnce(key: string): T | undefined {
    return this.#cache.get(key)?.decodeOnce();
  }

  /**
   * Decodes a JSON object of over 256 KiB in steps, between which the caller can let other work run. Calling `lister.get`
   * right after the last step is then fast. There are no steps for other objects, or for one that is still decoded.
   */
  *decodeInSteps(key: string): Generator<void, void, void> {
    const object = this.#cache.get(key);
    if (object !== undefined) yield* this.#decoder.decode(object);
  }

  /** The keys of the objects in one namespace. It decodes nothing. */
  keysIn(namespace: string): ReadonlySet<string> {
    return this.#cache.store.keysIn(namespace);
  }

  /** The resource version of a cached object. It decodes nothing. */
  versionOf(key: string): string | undefined {
    return this.#cache.get(key)?.resourceVersion;
  }

  /**
   * Each object as JSON, as the cache had it when the iteration began. The iteration may be paused. The cache owns the bytes,
   * so copy them before pausing or asking for the next object.
   */
  *encoded(): Generator<Uint8Array> {
    const isJson = this.#options.wireFormat === undefined;
    const objects = [...this.#cache.objects()];
    for (const object of objects) this.#cache.hold(object);
    try {
      for (const object of objects)
        yield isJson ? object.encoded : Buffer.from(JSON.stringify(object.decodeOnce()));
    } finally {
      for (const object of objects) this.#cache.release(object);
    }
  }

  /**
   * Syncs the cache with the parsed results of an earlier `encoded`, without transforming them again. The first list then
   * replaces them, and handlers get the differences. Until then `version` is empty. Does nothing to namespaces that have
   * already synced.
   *
   * @throws ControllerError `MalformedResponse` if a value is not a Kubernetes object
   */
  restore(objects: Iterable<unknown>): void {
    const partitions = this.#partitions.filter(({ isComplete }) => !isComplete);
    for (const object of objects) {
      const reading = readingOf(object);
      partitions.find((partition) => partition.covers(reading.key))?.restore(reading);
    }
    for (const partition of partitions) partition.complete();
  }

  /**
   * Drops the watch and lists again after the backoff. Handlers then get only the differences, and not the changes in
   * between.
   *
   * @param reason logged, and reported as `lastFailure`
   */
  relist(reason: string): void {
    for (const reflector of this.#reflectors) reflector.relist(new Error(reason));
  }

  /** Retries a failed list or watch without waiting for the backoff. Call it when the API server is known to be back. */
  retryNow(): void {
    for (const reflector of this.#reflectors) reflector.retryNow();
  }

  /**
   * Fetches the objects that are not cached while the watch continues, and offers them to the filter.
   *
   * @returns false if the informer is not running, or stops meanwhile
   * @throws the error of a failed request
   */
  async fetchOmitted(options: FetchOmittedOptions = {}): Promise<boolean> {
    const signal = this.#runSignal;
    if (signal === undefined) return false;
    try {
      for (const [index, partition] of this.#partitions.entries())
        await partition.fetchOmitted(this.#reflectors[index]!, options, signal);
    } catch (error) {
      if (!signal.aborted) throw error;
    }
    return !signal.aborted;
  }

  /** Removes an object from the cache until its next change or the next list. Handlers get a deletion (`missed`). */
  evict(key: string): void {
    this.#partitions.find((partition) => partition.covers(key))?.evict(key);
  }

  /**
   * Lists and watches until the signal aborts. No handler is called after it resolves. The cache stays readable, and a
   * later `run` resumes from it.
   *
   * @throws ControllerError `AlreadyRunning`; the error for which `onFailure` returned `stop`
   */
  async run(signal: AbortSignal): Promise<void> {
    if (this.#runSignal !== undefined) {
      throw new ControllerError(
        "AlreadyRunning",
        `the informer for ${describeTarget(this.type)} is already running`,
      );
    }
    for (const listener of this.#listeners.keys()) {
      listener.resume();
      this.#scheduleResync(listener);
    }
    using stopping = deadlineSignal(this.#clock, { signal });
    setMaxListeners(0, stopping.signal); // One listener per namespace is expected, so disable the leak warning.
    this.#runSignal = stopping.signal;
    const follow = async (reflector: Reflector): Promise<void> => {
      try {
        await reflector.run(stopping.signal);
      } catch (error) {
        // If one reflector stops, stop the others too.
        stopping.abort(error);
        throw error;
      }
    };
    try {
      this.#observer?.onRun(this);
      const ends = await Promise.allSettled(this.#reflectors.map(follow));
      for (const end of ends) if (end.status === "rejected") throw end.reason;
    } finally {
      this.#runSignal = undefined;
      this.#observer?.onStop(this);
      for (const entry of this.#listeners.values()) entry.cancelResync();
      await Promise.all(Array.from(this.#listeners.keys(), (listener) => listener.stop()));
    }
  }

  #reflector(runtime: InformerRuntime, namespace: string | undefined, isPart: boolean): Reflector {
    const { client, type, labelSelector, fieldSelector } = this.#options;
    const target = new CachePartition<T>(this.#cache, {
      onComplete: () => this.#onComplete(),
      onChanges: (changes) => this.#publish(changes),
      onProgress: () => this.#waiters.check(),
      filter: this.#options.filter,
      onFilterError: (error, about) => this.#report("filter failed", error, about),
      namespace: isPart ? namespace : undefined,
    });
    this.#partitions.push(target);
    return new Reflector(runtime, {
      client,
      type,
      target,
      namespace,
      labelSelector,
      fieldSelector,
      pageSize: this.#options.pageSize ?? 500,
      watchList: this.#options.watchList ?? false,
      wireFormat: this.#options.wireFormat,
      compressed: this.#options.compressed ?? true,
      secondConnection: this.#options.secondConnection,
      decodeAhead: this.#options.decodeAhead,
      logsBacklog: this.#options.logsBacklog,
      detectsRestores: runtime.detectsRestores,
      mapLimit: this.#options.mapLimit,
      onFailure: this.#options.onFailure,
    });
  }

  #lastFailure(): InformerStatus["lastFailure"] {
    const failures = this.#reflectors.flatMap(({ lastFailure }) => lastFailure ?? []);
    const [last] = failures.sort((a, b) => b.atMs - a.atMs);
    if (last === undefined) return undefined;
    return { message: last.message, agoMs: this.#clock.monotonicMs() - last.atMs };
  }

  #onComplete(): void {
    if (--this.#incomplete > 0) return;
    for (const listener of this.#listeners.keys()) listener.present(this.#cache.objects());
    this.#synced.resolve();
  }

  #publish(changes: readonly Change<T>[]): void {
    // Changes before the first sync reach handlers as part of the initial objects.
    if (!this.hasSynced) return;
    for (const listener of this.#listeners.keys()) listener.change(changes);
  }

  #scheduleResync(listener: HandlerListener<T>): void {
    const entry = this.#listeners.get(listener);
    if (entry?.resyncMs === undefined) return;
    entry.cancelResync = this.#clock.after(entry.resyncMs, () => {
      if (listener.hasSynced) listener.resync(this.#cache.entries());
      this.#scheduleResync(listener);
    });
  }

  #report(message: string, error: unknown, about: Readonly<Record<string, unknown>>): void {
    this.#handlerErrors++;
    this.#log.error(message, { ...about, error });
  }
}

const noop = (): void => {};

/** The older of two resource versions. An empty version is the oldest. */
function older(a: string, b: string): string {
  if (a === "" || b === "") return "";
  return (compareVersions(a, b) ?? 0) > 0 ? b : a;
}

function sumOf(a: ReflectorCounts, b: ReflectorCounts): ReflectorCounts {
  return {
    replaces: a.replaces + b.replaces,
    fetches: (a.fetches ?? 0) + (b.fetches ?? 0),
    watches: a.watches + b.watches,
    expired: a.expired + b.expired,
    events: a.events + b.events,
    bookmarks: a.bookmarks + b.bookmarks,
    skipped: a.skipped + b.skipped,
    lateChecks: (a.lateChecks ?? 0) + (b.lateChecks ?? 0),
    failures: a.failures + b.failures,
  };
}
