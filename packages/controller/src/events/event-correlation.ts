import { hash } from "node:crypto";
import { formatMicroTime, utf8Length } from "@meridian/kube";
import type { EventSeries, KubeObject, ObjectReference, SeriesEvent } from "@meridian/kube";
import { unsliced } from "@meridian/runtime/internal";

/** The contents of an Event. */
export interface EventNote {
  readonly type: "Normal" | "Warning";
  /** Why the event occurred, as one UpperCamelCase word. */
  readonly reason: string;
  /** The action taken or attempted, in UpperCamelCase. Default `Reconcile`. */
  readonly action?: string;
  /** A human-readable description, truncated to 1024 bytes. */
  readonly message: string;
}

/** An event with its object and wall-clock timestamp. */
export interface TimedNote extends EventNote {
  readonly about: ObjectReference;
  readonly atMs: number;
}

export interface EventSource {
  readonly component: string;
  readonly instance: string;
}

export type EventWrite =
  | { readonly verb: "create"; readonly event: SeriesEvent }
  | {
      readonly verb: "patch";
      readonly ref: { readonly namespace: string; readonly name: string };
      readonly body: { readonly series: EventSeries };
    };

/** Repeats of one event, stored as a single Event with a count. */
interface Series {
  event: SeriesEvent;
  count: number;
  /** Wall-clock time of the last occurrence. */
  lastAtMs: number;
  /** Monotonic time of the last occurrence. `dueAtMs` is also monotonic. */
  lastSeenMs: number;
  /** The count last written to the server, or 0 if the Event has not been created. */
  written: number;
  /** Earliest time of the next write. */
  dueAtMs: number;
  /** Delay to apply after the next write. */
  gapMs: number;
}

/** Distinct messages per object and reason within `similarWithinMs` before further ones are aggregated. */
const similarMessagesMax = 10;
const similarWithinMs = 600_000;
/** Per-object spam filter for new Events: this burst, then one per `tokenEveryMs`. */
const burst = 25;
const tokenEveryMs = 300_000;
/** An event that recurs after this long starts a new series. */
const seriesEndsAfterMs = 360_000;
/** The first repeat is written immediately. Later counts are written at growing intervals, to limit API load. */
const gapMsFirst = 10_000;
const gapMsMax = seriesEndsAfterMs;
/** Size of each LRU cache: series, similar messages and token buckets. */
const cacheSizeMax = 4096;
/** Limit on Events waiting to be written. */
const dirtyMax = 1000;
/** Leaves room for the suffix within the 253-character limit on names. */
const objectNameMax = 230;
const messageBytesMax = 1024;

/**
 * Deduplicates repeated events into a series, aggregates similar ones, and rate-limits each object, like client-go's
 * `EventCorrelator`. Uses bounded memory and does no I/O.
 */
export class EventCorrelator {
  readonly #source: EventSource;
  readonly #suffix: () => string;
  readonly #buckets = new Map<string, { readonly tokens: number; readonly atMs: number }>();
  readonly #similar = new Map<string, { readonly messages: ReadonlySet<string>; readonly atMs: number }>();
  readonly #series = new Map<string, Series>();
  /** Series with unwritten changes, in the order in which they became dirty. */
  readonly #dirty = new Set<Series>();

  /** `suffix` returns a unique hexadecimal suffix for an Event name. */
  constructor(source: EventSource, suffix: () => string) {
    this.#source = source;
    this.#suffix = suffix;
  }

  /** Returns false if the event is dropped, because its object is rate-limited or too many writes are pending. */
  add(note: TimedNote, nowMs: number): boolean {
    const { about, atMs } = note;
    const object = keyOf([about.apiVersion, about.kind, about.namespace, about.name, about.uid]);
    const group = keyOf([object, note.type, note.reason, note.action]);
    const message = keyOf([group, note.message]);
    const isMany = this.#areMany(group, message, nowMs);
    const key = isMany ? group : message;

    const present = this.#series.get(key);
    if (present !== undefined && nowMs - present.lastSeenMs <= seriesEndsAfterMs) {
      present.count++;
      present.lastAtMs = atMs;
      present.lastSeenMs = nowMs;
      remember(this.#series, key, present);
      if (this.#dirty.size < dirtyMax + cacheSizeMax) this.#dirty.add(present);
      return true;
    }
    // A new Event displaces a count update, which is then written after its next repeat.
    const isFull = this.#dirty.size >= dirtyMax;
    const displaced = isFull ? this.#oldestUpdate() : undefined;
    if ((isFull && displaced === undefined) || !this.#takeToken(object, nowMs)) return false;
    if (displaced !== undefined) this.#dirty.delete(displaced);
    const text = isMany ? `(combined from similar events): ${note.message}` : note.message;
    const series: Series = {
      event: this.#newEvent(note, text),
      count: 1,
      lastAtMs: atMs,
      lastSeenMs: nowMs,
      written: 0,
      dueAtMs: nowMs,
      gapMs: 0,
    };
    remember(this.#series, key, series);
    this.#dirty.add(series);
    return true;
  }

  /** When the next write is due; undefined if there is none. */
  get dueAtMs(): number | undefined {
    let first: number | undefined;
    for (const { dueAtMs } of this.#dirty) first = first === undefined ? dueAtMs : Math.min(first, dueAtMs);
    return first;
  }

  /** The first dirty series that is due by `nowMs`, as a write with its completion callbacks. */
  next(nowMs: number): PendingWrite | undefined {
    for (const series of this.#dirty) if (series.dueAtMs <= nowMs) return this.#pending(series, nowMs);
    return undefined;
  }

  #pending(series: Series, nowMs: number): PendingWrite {
    const { event, count, lastAtMs } = series;
    const { name = "", namespace = "" } = event.metadata;
    const observed = { count, lastObservedTime: formatMicroTime(lastAtMs) };
    const isNew = series.written === 0;
    return {
      about: event,
      write: isNew
        ? { verb: "create", event: count === 1 ? event : { ...event, series: observed } }
        : { verb: "patch", ref: { namespace, name }, body: { series: observed } },
      onWritten: () => {
        series.written = count;
        series.dueAtMs = nowMs + series.gapMs;
        series.gapMs = Math.min(Math.max(gapMsFirst, series.gapMs * 2), gapMsMax);
        if (series.count === count) this.#dirty.delete(series);
      },
      onExpired: () => {
        series.written = 0;
        const renamed = this.#nameFor(event.regarding?.name ?? "");
        series.event = { ...event, metadata: { ...event.metadata, name: renamed } };
      },
      onDropped: () => {
        series.count = series.written;
        this.#dirty.delete(series);
        if (isNew) for (const [key, each] of this.#series) if (each === series) this.#series.delete(key);
      },
    };
  }

  /** The oldest series that only waits to update its count. */
  #oldestUpdate(): Series | undefined {
    for (const series of this.#dirty) if (series.written > 0) return series;
    return undefined;
  }

  #takeToken(object: string, atMs: number): boolean {
    const bucket = this.#buckets.get(object) ?? { tokens: burst, atMs };
    const tokens = Math.min(burst, bucket.tokens + (atMs - bucket.atMs) / tokenEveryMs);
    const enough = tokens >= 1;
    remember(this.#buckets, object, { tokens: enough ? tokens - 1 : tokens, atMs });
    return enough;
  }

  #areMany(group: string, message: string, atMs: number): boolean {
    const before = this.#similar.get(group);
    const fresh = before === undefined || atMs - before.atMs > similarWithinMs ? [] : before.messages;
    const messages = new Set(fresh);
    // A message that already has its own Event keeps using it until it is evicted from the cache.
    if (messages.has(message)) {
      remember(this.#similar, group, { messages, atMs });
      return false;
    }
    const isMany = messages.size >= similarMessagesMax;
    if (!isMany) messages.add(message);
    remember(this.#similar, group, { messages, atMs });
    return isMany;
  }

  #newEvent(note: TimedNote, text: string): SeriesEvent {
    const { component, instance } = this.#source;
    const { about } = note;
    return {
      apiVersion: "events.k8s.io/v1",
      kind: "Event",
      metadata: {
        name: this.#nameFor(about.name ?? ""),
        // By convention, Events for cluster-scoped objects go in the `default` namespace.
        namespace: about.namespace === undefined || about.namespace === "" ? "default" : about.namespace,
      },
      eventTime: formatMicroTime(note.atMs),
      type: note.type,
      reason: note.reason,
      action: note.action ?? "Reconcile",
      note: unsliced(cut(text)),
      regarding: about,
      reportingController: component,
      reportingInstance: instance,
    };
  }

  #nameFor(objectName: string): string {
    return `${objectName.slice(0, objectNameMax).replace(/[^a-z0-9]+$/, "")}.${this.#suffix()}`;
  }
}

/** A write to perform. Call exactly one of the three callbacks when it ends. */
export interface PendingWrite {
  /** The Event, for logging a failure. */
  readonly about: SeriesEvent;
  readonly write: EventWrite;
  readonly onWritten: () => void;
  /** The Event has expired on the server. It will be recreated under a new name. */
  readonly onExpired: () => void;
  /** The write failed permanently. */
  readonly onDropped: () => void;
}

export function referenceTo(object: KubeObject): ObjectReference {
  const { name, namespace, uid, resourceVersion } = object.metadata;
  return {
    apiVersion: object.apiVersion,
    kind: object.kind,
    ...(name === undefined ? {} : { name }),
    ...(namespace === undefined ? {} : { namespace }),
    ...(uid === undefined ? {} : { uid }),
    ...(resourceVersion === undefined ? {} : { resourceVersion }),
  };
}

/** Truncates a message to the server's byte limit without splitting a character. */
function cut(text: string): string {
  if (utf8Length(text) <= messageBytesMax) return text;
  const ellipsis = "…";
  // `encodeInto` writes only whole characters.
  const { read } = new TextEncoder().encodeInto(text, new Uint8Array(messageBytesMax - utf8Length(ellipsis)));
  return text.slice(0, read) + ellipsis;
}

/** Inserts an entry into an LRU map, and evicts the oldest one if the map is full. */
function remember<V>(cache: Map<string, V>, key: string, value: V): void {
  cache.delete(key);
  cache.set(key, value);
  if (cache.size > cacheSizeMax) cache.delete(cache.keys().next().value as string);
}

/** A hash, because the caches outlive their objects, and a message can quote a value of any length. */
const keyOf = (parts: readonly (string | undefined)[]): string =>
  hash("sha256", JSON.stringify(parts), "binary");
