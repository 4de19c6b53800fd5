import { setImmediate } from "node:timers/promises";
import { messageOf } from "@meridian/runtime";
import { checkKey } from "../key-order.ts";
import {
  type ListOptions,
  type ListResult,
  type Revision,
  type Storage,
  StorageError,
  type StoredRecord,
  type WatchBatch,
  type WriteResult,
} from "../storage.ts";
import { progressEveryMs } from "../watch-cache.ts";
import { hasCode } from "./etcd-client.ts";
import { type Reflector, type ReflectorParts, retryMs } from "./reflector.ts";
import { WriteSlots } from "./write-slots.ts";

/** How long a request waits for etcd or the cache. It covers a leader election and a member that hangs. */
const waitMsMax = 5_000;

interface Change {
  /** `undefined` deletes the key. */
  readonly value: Uint8Array | undefined;
  /** `undefined` requires that the key does not exist. */
  readonly expected: Revision | undefined;
}

/**
 * Implements `Storage` on etcd. Reads come from the watch cache. Each write is one conditional transaction that is sent
 * once, and returns when the cache includes its outcome, so that a read-modify-write loop sees the winner.
 */
export class EtcdStore implements Storage {
  readonly #parts: ReflectorParts;
  readonly #reflector: Reflector;
  readonly #compactionIntervalMs: number;
  readonly #writes = new WriteSlots();
  /** The read of etcd's revision that is in flight or was sent last. Never rejects. */
  #lastRead: Promise<unknown> = Promise.resolve();
  /** The read that will be sent next. A caller cannot share one that was sent before it called. */
  #nextRead: Promise<number> | undefined;
  /** The revision to compact etcd to, once it is one interval old. */
  #compaction: { readonly revision: Revision; readonly sinceMs: number };
  #closing: Promise<void> | undefined;
  #cancelTick: () => void = () => {};

  constructor(parts: ReflectorParts, reflector: Reflector, compactionIntervalMs: number) {
    this.#parts = parts;
    this.#reflector = reflector;
    this.#compactionIntervalMs = compactionIntervalMs;
    this.#compaction = { revision: this.revision(), sinceMs: parts.clock.monotonicMs() };
    this.#tick();
  }

  revision(): Revision {
    return this.#reflector.cache.history.newest;
  }

  compactedRevision(): Revision {
    return this.#reflector.cache.history.compacted;
  }

  async sync(): Promise<void> {
    this.#checkOpen();
    const deadlineMs = this.#deadline();
    const revision = await this.#currentRevision(deadlineMs);
    if (!(await this.#reflector.reach(revision, deadlineMs))) throw this.#cacheError();
    // Lets the watchers in this process, such as the CRD registry, apply the events first.
    await setImmediate();
  }

  async get(key: string): Promise<StoredRecord | undefined> {
    this.#checkOpen();
    return this.#reflector.cache.tree.get(key);
  }

  async list(options: ListOptions): Promise<ListResult> {
    this.#checkOpen();
    return this.#reflector.cache.list(options);
  }

  create(key: string, value: Uint8Array): Promise<WriteResult> {
    return this.#write(key, { value, expected: undefined });
  }

  update(key: string, value: Uint8Array, expected: Revision): Promise<WriteResult> {
    return this.#write(key, { value, expected });
  }

  delete(key: string, expected: Revision): Promise<WriteResult> {
    return this.#write(key, { value: undefined, expected });
  }

  watch(options: Parameters<Storage["watch"]>[0]): AsyncIterable<WatchBatch> {
    this.#checkOpen();
    return this.#reflector.cache.hub.watch(options);
  }

  /** Compacts etcd and this server's cache. Other servers keep the history that they have cached. */
  async compact(revision: Revision): Promise<void> {
    this.#checkOpen();
    const { cache, keyspace } = this.#reflector;
    if (revision <= cache.history.compacted) return;
    cache.history.checkReadable(revision);
    await this.#parts.client.compact(keyspace.etcdRevision(revision));
    cache.compact(revision);
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#cancelTick();
    await this.#writes.drained();
    await this.#reflector[Symbol.asyncDispose]();
  }

  async #write(key: string, change: Change): Promise<WriteResult> {
    this.#checkOpen();
    checkKey(key);
    const deadlineMs = this.#deadline();
    return this.#writes.run(change.value?.byteLength ?? 0, () => this.#commit(key, change, deadlineMs));
  }

  async #commit(key: string, { value, expected }: Change, deadlineMs: number): Promise<WriteResult> {
    const reflector = this.#reflector;
    // Without a watch, the cache that this write is based on may predate a restore of etcd.
    if (!(await reflector.reach(0, deadlineMs))) throw this.#cacheError();

    const { keyspace } = reflector;
    const etcdKey = keyspace.etcdKey(key);
    // A revision from before a migration must match nothing. Zero would match a key that does not exist.
    const modRevision = expected === undefined ? 0 : keyspace.etcdRevision(expected) || -1;
    const { succeeded, header } = await this.#parts.client.txn({ key: etcdKey, modRevision }, [
      value === undefined ? { delete: { key: etcdKey } } : { put: { key: etcdKey, value } },
    ]);
    const revision = keyspace.revision(header.revision);
    if (!succeeded && revision > this.revision()) reflector.requestProgress();
    const cached = await reflector.reach(header.revision, this.#deadline());
    // The write is durable even if the cache lags, and the next request calls `sync` first.
    if (succeeded) return { outcome: "written", revision };
    if (!cached) throw this.#cacheError();
    return { outcome: "conflict", current: reflector.cache.tree.get(key) };
  }

  /** Reads etcd's revision, trying each member in turn until the deadline. */
  async #currentRevision(deadlineMs: number): Promise<number> {
    const { clock } = this.#parts;
    for (;;) {
      try {
        return await (this.#nextRead ??= this.#readAfterLast());
      } catch (error) {
        if (hasCode(error, "Closed") || clock.monotonicMs() + retryMs >= deadlineMs) throw error;
        await clock.sleep(retryMs);
      }
    }
  }

  #readAfterLast(): Promise<number> {
    const read = this.#lastRead.then(async () => {
      this.#nextRead = undefined;
      const revision = await this.#parts.client.revision();
      if (this.#reflector.keyspace.revision(revision) > this.revision()) this.#reflector.requestProgress();
      return revision;
    });
    this.#lastRead = read.catch(() => {});
    return read;
  }

  #deadline(): number {
    return this.#parts.clock.monotonicMs() + waitMsMax;
  }

  #cacheError(): StorageError {
    const reason =
      this.#reflector.failure ?? `the watch cache did not catch up with etcd in ${waitMsMax / 1_000} s`;
    return new StorageError("Unavailable", reason);
  }

  #checkOpen(): void {
    if (this.#closing !== undefined) throw new StorageError("Closed", "storage is closed");
  }

  #tick(): void {
    this.#cancelTick = this.#parts.clock.after(progressEveryMs, () => {
      this.#reflector.cache.hub.notifyProgress();
      this.#reflector.trim();
      // Detects a connection that hangs, and keeps an idle cache ahead of compactions.
      this.sync().then(
        () => this.#compactIfDue(),
        // The clients cannot tell a silent watch from a quiet one. Ending it lets them move to another server.
        () => this.#reflector.cache.hub.endAll(),
      );
      this.#tick();
    });
  }

  /** Every server does this without coordination: each compacts only revisions that are at least one interval old. */
  #compactIfDue(): void {
    const { client, clock, log } = this.#parts;
    const { revision, sinceMs } = this.#compaction;
    const now = clock.monotonicMs();
    if (this.#compactionIntervalMs === 0 || now - sinceMs < this.#compactionIntervalMs) return;
    this.#compaction = { revision: this.revision(), sinceMs: now };
    client.compact(this.#reflector.keyspace.etcdRevision(revision)).catch((error: unknown) => {
      if (this.#closing === undefined) log.warn("failed to compact etcd", { error: messageOf(error) });
    });
  }
}
