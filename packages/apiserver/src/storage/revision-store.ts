import type { Logger, Runtime } from "@meridian/runtime";
import { CommitQueue, queuedBytesMax } from "./commit-queue.ts";
import type { CommitGroup, Journal, RecoveredState } from "./journal.ts";
import { checkKey } from "./key-order.ts";
import type { RecordTree } from "./record-tree.ts";
import { type RetentionPolicy, chooseCompaction } from "./retention.ts";
import {
  type ListOptions,
  type ListResult,
  type Revision,
  type Storage,
  StorageError,
  type StorageEvent,
  type StoredRecord,
  type WatchBatch,
  type WatchOptions,
  type WriteResult,
} from "./storage.ts";
import { progressEveryMs, WatchCache } from "./watch-cache.ts";

/** The maximum size of a value, comfortably above etcd's request size limit. */
export const valueBytesMax: number = 4 * 1_024 * 1_024;

/** @throws StorageError `TooLarge`. */
export function checkValueSize(key: string, value: Uint8Array): void {
  if (value.byteLength <= valueBytesMax) return;
  throw new StorageError(
    "TooLarge",
    `cannot store ${value.byteLength} bytes at "${key}": the limit is ${valueBytesMax} bytes; split the object`,
  );
}

export interface RevisionStoreOptions {
  readonly journal: Journal;
  readonly recovered: RecoveredState;
  readonly retention: RetentionPolicy;
}

/**
 * Implements `Storage` on top of any journal.
 *
 * `pending` is the state after all accepted writes, and the cache holds the state after the durable ones. Writes are
 * checked against `pending`, so that many can share one sync. Readers and watchers see only the cache. A conflict is
 * reported only once the winning write is durable, so that callers never act on state that a crash could undo.
 */
export class RevisionStore implements Storage {
  readonly #runtime: Runtime;
  readonly #log: Logger;
  readonly #journal: Journal;
  readonly #retention: RetentionPolicy;
  readonly #queue: CommitQueue;
  readonly #cache: WatchCache;
  #pending: RecordTree;
  #pendingRevision: Revision;
  #compacting = false;
  #failure: StorageError | undefined;
  #closing: Promise<void> | undefined;
  #cancelTick: () => void = () => {};

  constructor(runtime: Runtime, options: RevisionStoreOptions) {
    const { recovered } = options;
    this.#runtime = runtime;
    this.#log = runtime.log.child({ component: "storage" });
    this.#journal = options.journal;
    this.#retention = options.retention;
    this.#cache = new WatchCache(recovered.compacted, recovered.tree);
    const now = runtime.clock.monotonicMs();
    for (const event of recovered.events) this.#cache.history.append(event, now);
    this.#pending = recovered.tree;
    this.#pendingRevision = this.#cache.history.newest;
    this.#queue = new CommitQueue(options.journal, {
      onDurable: (group, tree) => this.#publish(group, tree),
      onFailure: (error) => this.#fail(error),
    });
    this.#tick();
  }

  revision(): Revision {
    return this.#cache.history.newest;
  }

  compactedRevision(): Revision {
    return this.#cache.history.compacted;
  }

  async get(key: string): Promise<StoredRecord | undefined> {
    this.#checkOpen();
    return this.#cache.tree.get(key);
  }

  async list(options: ListOptions): Promise<ListResult> {
    this.#checkOpen();
    return this.#cache.list(options);
  }

  async create(key: string, value: Uint8Array): Promise<WriteResult> {
    this.#checkWritable(key, value);
    const current = this.#pending.get(key);
    if (current !== undefined) return this.#conflict(current);
    const revision = (this.#pendingRevision + 1) as Revision;
    const record: StoredRecord = { key, value, modRevision: revision, createRevision: revision };
    return this.#write({ type: "put", revision, record, previous: undefined });
  }

  async update(key: string, value: Uint8Array, expected: Revision): Promise<WriteResult> {
    this.#checkWritable(key, value);
    const previous = this.#pending.get(key);
    if (previous?.modRevision !== expected) return this.#conflict(previous, key);
    const revision = (this.#pendingRevision + 1) as Revision;
    const record: StoredRecord = {
      key,
      value,
      modRevision: revision,
      createRevision: previous.createRevision,
    };
    return this.#write({ type: "put", revision, record, previous });
  }

  async delete(key: string, expected: Revision): Promise<WriteResult> {
    this.#checkWritable(key, undefined);
    const previous = this.#pending.get(key);
    if (previous?.modRevision !== expected) return this.#conflict(previous, key);
    return this.#write({ type: "delete", revision: (this.#pendingRevision + 1) as Revision, key, previous });
  }

  watch(options: WatchOptions): AsyncIterable<WatchBatch> {
    this.#checkOpen();
    return this.#cache.hub.watch(options);
  }

  async compact(revision: Revision): Promise<void> {
    this.#checkOpen();
    if (this.#failure !== undefined) throw this.#failure;
    if (revision > this.#cache.history.newest) this.#cache.history.checkReadable(revision);
    if (revision <= this.#cache.history.compacted) return;
    await this.#queue.compact(revision);
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#cancelTick();
    await this.#queue.drained();
    this.#cache.hub.endAll();
    await this.#journal[Symbol.asyncDispose]();
  }

  async #write(event: StorageEvent): Promise<WriteResult> {
    this.#pending =
      event.type === "put" ? this.#pending.with(event.record) : this.#pending.without(event.key);
    this.#pendingRevision = event.revision;
    await this.#queue.write(event, this.#pending);
    return { outcome: "written", revision: event.revision };
  }

  async #conflict(current: StoredRecord | undefined, key = current?.key ?? ""): Promise<WriteResult> {
    if (this.#cache.tree.get(key) !== current) await this.#queue.settled();
    return { outcome: "conflict", current };
  }

  /** Makes a durable group visible to readers, then to watchers. The writers resume afterwards. */
  #publish(group: CommitGroup, tree: RecordTree = this.#cache.tree): void {
    const now = this.#runtime.clock.monotonicMs();
    this.#cache.publish(group.events, tree, now);
    if (group.compacted !== undefined) this.#cache.compact(group.compacted);
    this.#compactIfDue(now);
    this.#journal.committed({
      compacted: this.#cache.history.compacted,
      revision: this.#cache.history.newest,
      baseTree: () => this.#cache.treeAt(this.#cache.history.compacted),
      events: () => this.#cache.history.all(),
    });
  }

  #compactIfDue(now: number): void {
    if (this.#compacting || this.#closing !== undefined || this.#failure !== undefined) return;
    const revision = chooseCompaction(this.#cache.history, this.#retention, now);
    if (revision === undefined) return;
    this.#compacting = true;
    this.#queue.compact(revision).then(
      () => (this.#compacting = false),
      () => (this.#compacting = false),
    );
  }

  #fail(error: StorageError): void {
    // Roll back the writes that were accepted but are not durable. None of them was acknowledged.
    this.#pending = this.#cache.tree;
    this.#pendingRevision = this.#cache.history.newest;
    if (error.code === "Full") {
      this.#log.error("storage is full", { error: error.message });
      return;
    }
    this.#failure = error;
    this.#log.error("storage is read-only after a failed write", { error: error.message });
  }

  #checkOpen(): void {
    if (this.#closing !== undefined) {
      throw new StorageError("Closed", "storage is closed");
    }
  }

  #checkWritable(key: string, value: Uint8Array | undefined): void {
    this.#checkOpen();
    if (this.#failure !== undefined) throw this.#failure;
    checkKey(key);
    if (value === undefined) return;
    checkValueSize(key, value);
    const queued = this.#queue.queuedBytes;
    if (queued + value.byteLength > queuedBytesMax) {
      throw new StorageError(
        "Busy",
        `cannot write "${key}": ${queued} bytes are already queued for the disk; try again later`,
      );
    }
    const room = this.#journal.availableBytes() - queued;
    if (key.length + value.byteLength > room) {
      throw new StorageError(
        "Full",
        `cannot store ${value.byteLength} bytes at "${key}": storage is full; delete objects or raise the storage size limit`,
      );
    }
  }

  #tick(): void {
    this.#cancelTick = this.#runtime.clock.after(progressEveryMs, () => {
      this.#cache.hub.notifyProgress();
      this.#compactIfDue(this.#runtime.clock.monotonicMs());
      this.#tick();
    });
  }
}
