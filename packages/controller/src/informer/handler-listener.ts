import type { Clock } from "@meridian/runtime";
import { largeObjectBytes, prioritySliceMs, yieldToIo } from "../large-objects.ts";
import { callsOf, knownAfter, mergeChange, type Call, type Change, type Pending } from "./delivery.ts";
import type { HandlerRegistration, InformerHandler } from "./informer-handler.ts";
import type { RawObject } from "./raw-object.ts";
import type { SlicedDecoder } from "./sliced-decoder.ts";

/** Called when a handler throws or rejects. */
export type OnHandlerError = (
  error: unknown,
  about: { readonly event: string; readonly key: string },
) => void;

/** Reference counting for cached objects. */
export interface ObjectHolder<T> {
  hold(object: RawObject<T>): void;
  release(object: RawObject<T>): void;
}

export interface HandlerListenerOptions<T> {
  readonly clock: Pick<Clock, "after" | "monotonicMs" | "yieldWithPriority">;
  readonly objects: ObjectHolder<T>;
  /** Default: large objects are decoded in one step. */
  readonly decoder?: SlicedDecoder | undefined;
  readonly stopped: boolean;
  readonly onError: OnHandlerError;
  readonly onRemove: (listener: HandlerListener<T>) => void;
}

/** Initial and maximum exponential backoff after a failed handler call. */
const retryMs = 1_000;
const retryMsMax = 60_000;
/** Delivery yields to I/O after this long, because one read can bring hundreds of events. */
const sliceMs = 20;

/** Queued after the initial objects. The handler is synced when delivery reaches it. */
const syncMark = Symbol("synced");

/** A notification that is waiting for a retry. */
interface Failed<T> {
  pending: Pending<T>;
  readonly cancel: () => void;
}

/**
 * Queues notifications for one handler, like client-go's `processorListener`, in the order in which objects first
 * changed. Undelivered changes to an object are merged, so a slow handler costs at most one entry per object and always
 * sees the latest state. Calls to one handler never overlap, except `onMerge`, and handlers do not block each other.
 */
export class HandlerListener<T> implements HandlerRegistration {
  readonly synced: Promise<void>;
  readonly #handler: InformerHandler<T>;
  readonly #options: HandlerListenerOptions<T>;
  /** Initial objects, delivered before the queue. `#initialAt` is the next one to deliver. */
  #initial: RawObject<T>[] = [];
  #initialAt = 0;
  readonly #queue = new Map<string | typeof syncMark, Pending<T>>();
  readonly #failed = new Map<string, Failed<T>>();
  /** Consecutive failures per key. */
  readonly #failures = new Map<string, number>();
  /** Decoded objects that are referenced only to keep them memoized. */
  readonly #kept: unknown[] = [];
  /** The size of the objects that were memoized since delivery last started or yielded. */
  #memoizedBytes = 0;
  readonly #synced = Promise.withResolvers<void>();
  /**
   * Set after a relist, whose changes are in no meaningful order, so other work must not see a part of them. Also set after
   * evictions, which come in hundreds: each pause would delay the watch events behind them.
   */
  #mustNotYield = false;
  #hasSynced = false;
  #stopped: boolean;
  #removed = false;
  #draining: Promise<void> | undefined;

  constructor(handler: InformerHandler<T>, options: HandlerListenerOptions<T>) {
    this.#handler = handler;
    this.#options = options;
    this.#stopped = options.stopped;
    this.synced = this.#synced.promise;
  }

  get hasSynced(): boolean {
    return this.#hasSynced;
  }

  get pending(): number {
    return this.#initial.length - this.#initialAt + this.#queue.size + this.#failed.size;
  }

  /** Queues the initial objects, when the handler is added or the cache first syncs. */
  present(objects: Iterable<RawObject<T>>): void {
    for (const object of objects) {
      this.#options.objects.hold(object);
      this.#initial.push(object);
    }
    this.#queue.set(syncMark, nothing);
    this.#drain();
  }

  /** Takes one watch event, one eviction, or all changes of a relist. */
  change(changes: readonly Change<T>[]): void {
    this.#mustNotYield ||=
      changes.length > 1 || changes.some(({ after, final }) => (after ?? final) === undefined);
    this.#queueInitial();
    for (const change of changes) {
      const failed = this.#failed.size === 0 ? undefined : this.#failed.get(change.key);
      if (failed !== undefined || this.#queue.has(change.key)) this.#reportMerge(change);
      if (this.#removed) return;
      if (failed === undefined) {
        const before = this.#queue.get(change.key);
        this.#put(change.key, mergeChange(before, change));
        if (before !== undefined) this.#release(before);
      } else {
        const { pending } = failed;
        failed.pending = mergeChange(pending, change);
        this.#hold(failed.pending);
        this.#release(pending);
      }
    }
    this.#drain();
  }

  /** Queues a resync for each object that has no pending notification. */
  resync(objects: Iterable<[string, RawObject<T>]>): void {
    this.#queueInitial();
    for (const [key, object] of objects) {
      if (this.#queue.has(key) || this.#failed.has(key)) continue;
      this.#put(key, { before: object, after: object, final: undefined, initial: false, resync: true });
    }
    this.#drain();
  }

  remove(): void {
    if (this.#removed) return;
    this.#removed = true;
    this.#queueInitial();
    this.#requeueFailed();
    for (const pending of this.#queue.values()) this.#release(pending);
    this.#queue.clear();
    this.#options.onRemove(this);
  }

  /** Pauses delivery until `resume`. Resolves when the call in progress has ended. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#draining;
    this.#requeueFailed();
  }

  resume(): void {
    this.#stopped = false;
    this.#drain();
  }

  #reportMerge({ key, before, after }: Change<T>): void {
    if (this.#stopped) return;
    try {
      this.#handler.onMerge?.({
        key,
        get old() {
          return before && decodePast(before);
        },
        get object() {
          return after && decodePast(after);
        },
      });
    } catch (error) {
      this.#options.onError(error, { event: "merge", key });
    }
  }

  #drain(): void {
    if (this.#stopped || this.#removed || this.#draining !== undefined || this.#queue.size === 0) return;
    this.#draining = this.#deliver().finally(() => {
      this.#draining = undefined;
      this.#drain();
    });
  }

  /** Never rejects. */
  async #deliver(): Promise<void> {
    // Let the code that changed the cache or added the handler finish first.
    await Promise.resolve();
    while (this.#initialAt < this.#initial.length) {
      if (this.#stopped || this.#removed) return;
      const adding = this.#addInitial(this.#initial[this.#initialAt++] as RawObject<T>);
      if (adding !== undefined) await adding;
    }
    this.#initial = [];
    this.#initialAt = 0;
    this.#memoizedBytes = 0;
    const { clock } = this.#options;
    let yieldAtMs = clock.monotonicMs() + sliceMs;
    // Map iteration also visits entries added during the loop.
    for (const key of this.#queue.keys()) {
      const { before, after, final } = this.#queue.get(key)!;
      const isOverdue = !this.#mustNotYield && clock.monotonicMs() > yieldAtMs;
      if (isOverdue || isLarge(before) || isLarge(after)) {
        await this.#yieldAndDecode([final ?? before, after]);
        yieldAtMs = clock.monotonicMs() + sliceMs;
      }
      if (this.#stopped || this.#removed) return;
      const pending = this.#queue.get(key)!;
      this.#queue.delete(key);
      if (key === syncMark) {
        this.#hasSynced = true;
        this.#synced.resolve();
        continue;
      }
      let known = pending.before;
      for (const call of callsOf(pending)) {
        try {
          const running = this.#call(key, call);
          if (running !== undefined) await running;
        } catch (error) {
          const left = known === pending.before ? pending : { ...pending, before: known, final: undefined };
          this.#onFailure(error, call, left);
          break;
        }
        if (this.#failures.size > 0) this.#failures.delete(key);
        known = knownAfter(call);
        if (this.#removed) break;
      }
      this.#release(pending);
    }
    this.#mustNotYield = false;
  }

  /** Keeps the objects decoded, because after a garbage collection the handler would decode them again without pauses. */
  async #yieldAndDecode(objects: readonly (RawObject<T> | undefined)[]): Promise<void> {
    const { clock, decoder } = this.#options;
    this.#kept.push(...objects.map((object) => object?.memoized));
    let yieldAtMs = -Infinity;
    for (const object of objects) {
      if (object === undefined || decoder === undefined || this.#handler.onUpdate === undefined) continue;
      for (const _ of decoder.decode(object)) {
        if (clock.monotonicMs() < yieldAtMs) continue;
        await yieldToIo(clock);
        yieldAtMs = clock.monotonicMs() + prioritySliceMs;
      }
      this.#kept.push(object.memoized);
    }
    await yieldToIo(clock);
    this.#kept.length = 0;
    this.#memoizedBytes = 0;
  }

  /** Delivers one initial object. There may be many, so this returns a promise only if the handler does. */
  #addInitial(object: RawObject<T>): Promise<void> | undefined {
    const call = { event: "add", object, initial: true } as const;
    try {
      const running = this.#call(object.key, call);
      if (running !== undefined) {
        return running
          .catch((error: unknown) => this.#onFailure(error, call, initialPending(object)))
          .then(() => this.#options.objects.release(object));
      }
    } catch (error) {
      this.#onFailure(error, call, initialPending(object));
    }
    this.#options.objects.release(object);
    return undefined;
  }

  #onFailure(error: unknown, call: Call<T>, left: Pending<T>): void {
    const { key } = call.object;
    this.#options.onError(error, { event: call.event, key });
    this.#retryLater(key, left);
  }

  /** Moves the remaining initial objects into the queue, so that changes can be merged with them. */
  #queueInitial(): void {
    if (this.#initialAt === this.#initial.length) return;
    this.#queue.delete(syncMark);
    for (const object of this.#initial.slice(this.#initialAt)) {
      this.#queue.set(object.key, initialPending(object));
    }
    this.#initial = [];
    this.#initialAt = 0;
    this.#queue.set(syncMark, nothing);
  }

  /** Schedules a retry of a failed notification, merged with any change that was queued during the call. */
  #retryLater(key: string, pending: Pending<T>): void {
    const newer = this.#queue.get(key);
    if (newer !== undefined && newer.before !== newer.after) this.#reportMerge({ key, ...newer });
    if (this.#removed) return;
    this.#queue.delete(key);
    const rest = newer === undefined ? pending : { ...mergeChange(pending, newer), resync: false };
    this.#hold(rest);
    if (newer !== undefined) this.#release(newer);
    const failures = (this.#failures.get(key) ?? 0) + 1;
    this.#failures.set(key, failures);
    const waitMs = Math.min(retryMs * 2 ** (failures - 1), retryMsMax);
    const cancel = this.#options.clock.after(waitMs, () => {
      this.#requeue(key);
      this.#drain();
    });
    this.#failed.set(key, { pending: rest, cancel });
  }

  #requeue(key: string): void {
    const failed = this.#failed.get(key);
    if (failed === undefined) return;
    this.#failed.delete(key);
    this.#queue.set(key, failed.pending);
  }

  /** Cancels the retry timers, so that a stopped listener leaves none behind. */
  #requeueFailed(): void {
    for (const [key, { cancel }] of this.#failed) {
      cancel();
      this.#requeue(key);
    }
  }

  #put(key: string, pending: Pending<T>): void {
    this.#hold(pending);
    this.#queue.set(key, pending);
  }

  #hold({ before, after, final }: Pending<T>): void {
    const { objects } = this.#options;
    if (before !== undefined) objects.hold(before);
    if (after !== undefined) objects.hold(after);
    if (final !== undefined) objects.hold(final);
  }

  #release({ before, after, final }: Pending<T>): void {
    const { objects } = this.#options;
    if (before !== undefined) objects.release(before);
    if (after !== undefined) objects.release(after);
    if (final !== undefined) objects.release(final);
  }

  #call(key: string, call: Call<T>): void | Promise<void> {
    const handler = this.#handler;
    if (handler.onKey === undefined) return this.#dispatch(call);
    const { event } = call;
    const running = handler.onKey({
      key,
      event,
      initial: event === "add" && call.initial,
      resync: event === "update" && call.resync,
      missed: event === "delete" && call.missed,
    });
    return running === undefined ? this.#dispatch(call) : running.then(() => this.#dispatch(call));
  }

  /**
   * Memoizes a new version, since the handler may look it up next. A memoized object stays in memory until the job ends,
   * so of the many changes from a relist only the first are memoized.
   */
  #decodeNew(object: RawObject<T>): T {
    if (this.#memoizedBytes > largeObjectBytes) return object.decodeForEvent("decodeOnce");
    this.#memoizedBytes += object.length;
    return object.decodeForEvent("decode");
  }

  /** Decodes only if the handler has the method. */
  #dispatch(call: Call<T>): void | Promise<void> {
    const handler = this.#handler;
    switch (call.event) {
      case "add": {
        const { object, initial } = call;
        return handler.onAdd?.(initial ? object.decodeForEvent("decodeOnce") : this.#decodeNew(object), {
          initial,
        });
      }
      case "update": {
        const { old, object, resync } = call;
        return handler.onUpdate?.(decodePast(old), this.#decodeNew(object), { resync });
      }
      case "delete":
        return handler.onDelete?.(decodePast(call.object), { missed: call.missed });
    }
  }
}

/** Decodes a replaced or deleted version. A large one is decoded once for all handlers. */
function decodePast<T>(object: RawObject<T>): T {
  return object.decodeForEvent(object.length > largeObjectBytes ? "decode" : "decodeOnce");
}

/** Whether decoding the object for a handler takes long. */
function isLarge(object: RawObject<unknown> | undefined): boolean {
  return object !== undefined && object.length > largeObjectBytes && !object.omitsSpec;
}

function initialPending<T>(after: RawObject<T>): Pending<T> {
  return { before: undefined, after, final: undefined, initial: true, resync: false };
}

const nothing: Pending<never> = {
  before: undefined,
  after: undefined,
  final: undefined,
  initial: true,
  resync: false,
};
