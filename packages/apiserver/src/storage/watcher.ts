import type { History } from "./history.ts";
import { type Revision, type StorageEvent, type WatchBatch, StorageError } from "./storage.ts";

/** A watcher that falls further behind is closed. Its client then watches again from its last revision. */
export const bufferedEventsMax = 4_096;

/** The size of a batch, apart from its last event. A watcher that stops reading keeps its batch in memory. */
const batchBytesMax = 1024 * 1024;

/** Limits on the events returned and scanned per batch while catching up. */
const catchUpEventsMax = 512;
const catchUpScannedMax = 8_192;

type State =
  /** Reading from the history. No events are buffered in this state. */
  | { readonly at: "catching up"; readonly delivered: Revision }
  /** Waiting for a future revision. */
  | { readonly at: "ahead"; readonly after: Revision }
  /** Receiving live events from the hub. */
  | { readonly at: "following" }
  /** The cache was replaced. The next read fails, so that the consumer lists again. */
  | { readonly at: "expired" }
  | { readonly at: "ended" };

type Step = IteratorResult<WatchBatch, undefined>;

/** The part of the hub that a watcher uses. */
export interface WatchSource {
  readonly history: History;
  /** Called once, when the watcher ends for any reason. */
  readonly leave: (watcher: Watcher) => void;
}

/** One open watch: a bounded buffer with one reader. */
export class Watcher implements AsyncIterableIterator<WatchBatch> {
  readonly prefix: string;
  readonly #source: WatchSource;
  readonly #signal: AbortSignal;
  readonly #onAbort: () => void = () => this.end();
  #state: State;
  #chunks: (readonly StorageEvent[])[] = [];
  #buffered = 0;
  #bufferedBytes = 0;
  /** The last progress revision reported to the consumer. Never decreases. */
  #progress: Revision;
  #waiting: ((result: Step | Promise<Step>) => void) | undefined;

  constructor(source: WatchSource, options: { prefix: string; after: Revision; signal: AbortSignal }) {
    this.prefix = options.prefix;
    this.#source = source;
    this.#signal = options.signal;
    this.#progress = options.after;
    this.#state =
      options.after > source.history.newest
        ? { at: "ahead", after: options.after }
        : { at: "catching up", delivered: options.after };
    if (options.signal.aborted) this.end();
    else options.signal.addEventListener("abort", this.#onAbort, { once: true });
  }

  get ended(): boolean {
    return this.#state.at === "ended";
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<Step> {
    if (this.#waiting !== undefined) {
      return Promise.reject(
        new Error("concurrent next() calls on a watch are not supported: await the previous call first"),
      );
    }
    switch (this.#state.at) {
      case "ended":
        return Promise.resolve({ done: true, value: undefined });
      case "expired":
        this.end();
        return Promise.reject(watchCompactedError(this.#progress, this.#source.history.newest));
      case "catching up":
        return this.#catchUp(this.#state.delivered);
      case "following":
        if (this.#buffered > 0) return Promise.resolve({ done: false, value: this.#takeBuffer() });
        break;
      case "ahead":
        break;
    }
    return new Promise((resolve) => {
      this.#waiting = resolve;
    });
  }

  return(): Promise<Step> {
    this.end();
    return Promise.resolve({ done: true, value: undefined });
  }

  /** Delivers the matching events of one commit group, in revision order. */
  push(events: readonly StorageEvent[], newest: Revision): void {
    const state = this.#state;
    if (state.at === "ahead") {
      if (newest <= state.after) return;
      this.#state = { at: "following" };
      this.#accept(
        events.filter((event) => event.revision > state.after),
        newest,
      );
    } else if (state.at === "following") {
      this.#accept(events, newest);
    }
    // A watcher that is catching up will read these events from the history.
  }

  /** Notifies a waiting consumer that its prefix has no events up to `newest`. */
  pushProgress(newest: Revision): void {
    if (this.#state.at === "ahead" && newest > this.#state.after) this.#state = { at: "following" };
    if (this.#state.at === "following" && this.#waiting !== undefined && newest > this.#progress) {
      this.#resolve({ events: [], progress: newest });
    }
  }

  /**
   * Ends the watch without an error. Buffered events are dropped, since the consumer can resume from its last revision.
   */
  end(): void {
    if (this.#state.at === "ended") return;
    this.#state = { at: "ended" };
    this.#clearBuffer();
    this.#signal.removeEventListener("abort", this.#onAbort);
    this.#source.leave(this);
    const waiting = this.#waiting;
    this.#waiting = undefined;
    waiting?.({ done: true, value: undefined });
  }

  /** Fails the watch with `Compacted`. */
  expire(): void {
    const waiting = this.#waiting;
    this.#waiting = undefined;
    this.#state = { at: "expired" };
    waiting?.(this.next());
  }

  #accept(events: readonly StorageEvent[], newest: Revision): void {
    if (this.#waiting !== undefined) {
      if (events.length > 0) this.#resolve({ events, progress: newest });
      return;
    }
    if (events.length === 0) return;
    if (this.#buffered + events.length > bufferedEventsMax) {
      this.end();
      return;
    }
    this.#chunks.push(events);
    this.#buffered += events.length;
    for (const event of events) this.#bufferedBytes += bytesOf(event);
    if (this.#bufferedBytes <= batchBytesMax) return;
    // The buffer would retain values that the history has dropped, so read them from the history instead.
    this.#state = { at: "catching up", delivered: (this.#chunks[0]![0]!.revision - 1) as Revision };
    this.#clearBuffer();
  }

  #clearBuffer(): void {
    this.#chunks = [];
    this.#buffered = 0;
    this.#bufferedBytes = 0;
  }

  #resolve(batch: WatchBatch): void {
    const waiting = this.#waiting!;
    this.#waiting = undefined;
    this.#progress = batch.progress;
    waiting({ done: false, value: batch });
  }

  #takeBuffer(): WatchBatch {
    const events = ([] as StorageEvent[]).concat(...this.#chunks);
    this.#clearBuffer();
    // The buffer held every undelivered event up to the latest revision and has been drained completely.
    this.#progress = this.#source.history.newest;
    return { events, progress: this.#progress };
  }

  #catchUp(delivered: Revision): Promise<Step> {
    const { history } = this.#source;
    if (delivered < history.compacted) {
      this.end();
      return Promise.reject(watchCompactedError(delivered, history.compacted));
    }
    const events: StorageEvent[] = [];
    let index = history.countUpTo(delivered);
    const end = Math.min(history.length, index + catchUpScannedMax);
    let bytes = 0;
    while (index < end && events.length < catchUpEventsMax && bytes <= batchBytesMax) {
      const event = history.at(index++);
      if (!keyOf(event).startsWith(this.prefix)) continue;
      events.push(event);
      bytes += bytesOf(event);
    }
    const caughtUp = index === history.length;
    this.#progress = caughtUp ? history.newest : history.at(index - 1).revision;
    // There is no await between reading the latest revision and switching state, so no event can be missed.
    this.#state = caughtUp ? { at: "following" } : { at: "catching up", delivered: this.#progress };
    return Promise.resolve({ done: false, value: { events, progress: this.#progress } });
  }
}

function bytesOf(event: StorageEvent): number {
  return (event.type === "put" ? event.record.value.length : 0) + (event.previous?.value.length ?? 0);
}

export function keyOf(event: StorageEvent): string {
  return event.type === "put" ? event.record.key : event.key;
}

/** Returns the error for a watch whose revision has been compacted. */
export function watchCompactedError(after: Revision, compacted: Revision): StorageError {
  return new StorageError(
    "Compacted",
    `cannot watch from revision ${after}: the history up to ${compacted} was compacted; ` +
      "list again and watch from the list's revision",
  );
}
