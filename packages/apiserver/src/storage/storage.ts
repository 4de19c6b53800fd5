/**
 * A store-wide revision. Revisions are positive, increase with each write and are never reused, even after a crash. API
 * clients see them as opaque `resourceVersion` strings.
 */
export type Revision = number & { readonly __brand: "Revision" };

/** A key and its value at some revision. The value is shared and must not be mutated. */
export interface StoredRecord {
  readonly key: string;
  readonly value: Uint8Array;
  /** Revision of the last write to this key. */
  readonly modRevision: Revision;
  /** Revision at which this key was created. */
  readonly createRevision: Revision;
}

/** One write in the history. Filtered watches use `previous` to detect objects that start or stop matching. */
export type StorageEvent =
  | {
      readonly type: "put";
      readonly revision: Revision;
      readonly record: StoredRecord;
      readonly previous: StoredRecord | undefined;
    }
  | {
      readonly type: "delete";
      readonly revision: Revision;
      readonly key: string;
      readonly previous: StoredRecord;
    };

/** The events since the previous batch of a watch, in revision order. */
export interface WatchBatch {
  readonly events: readonly StorageEvent[];
  /** All events for the prefix up to this revision have been delivered, so it can be used as a bookmark. */
  readonly progress: Revision;
}

export interface ListOptions {
  readonly prefix: string;
  /** The maximum number of records to return. Unlimited by default. */
  readonly limit?: number | undefined;
  /** Return only keys after this one, in byte order. */
  readonly after?: string | undefined;
  /** The revision to read at. Defaults to the latest. */
  readonly revision?: Revision | undefined;
}

export interface WatchOptions {
  readonly prefix: string;
  readonly after: Revision;
  readonly signal: AbortSignal;
}

export interface ListResult {
  readonly records: readonly StoredRecord[];
  /** The revision that was read. */
  readonly revision: Revision;
  /** The number of keys with the prefix after the last one returned. */
  readonly remaining: number;
}

/** The outcome of a write. Conflicts are expected, so they are returned rather than thrown. */
export type WriteResult =
  | { readonly outcome: "written"; readonly revision: Revision }
  /** The key already exists (on create) or is not at the expected revision. `current` is its record, if any. */
  | { readonly outcome: "conflict"; readonly current: StoredRecord | undefined };

/**
 * The revisioned key-value store behind the API server, with a bounded history and watches. Keys are ordered by their
 * bytes.
 *
 * - A write is acknowledged, and becomes visible to readers and watchers, only when it is durable. A conflict is
 *   reported only when the winning write is durable.
 * - Each write gets a new, higher revision. A revision is never reused, even after a crash.
 * - Reads are served from memory. They include the writes of other processes only after `sync`.
 * - All pages of a list can be read at one revision while writes continue.
 * - A watch has no gaps or duplicates, and its progress never runs ahead of its events.
 * - A key is at most 1,024 bytes of well-formed Unicode, and a value at most 4 MiB, or etcd's request size limit.
 *   At most 64 MiB of values are queued for the disk.
 *
 * There are no multi-key transactions or leases.
 *
 * ```ts
 * const result = await storage.create("/registry/gslbs/default/app", new TextEncoder().encode("{}"));
 * if (result.outcome === "written") {
 *   for await (const batch of storage.watch({ prefix: "/registry/gslbs/", after: result.revision, signal })) {
 *     console.log(batch.events, batch.progress);
 *   }
 * }
 * ```
 */
export interface Storage extends AsyncDisposable {
  /** The newest revision that readers see. */
  revision(): Revision;
  /**
   * The revision up to which events have been compacted. Lists and watches at an older revision fail. In a new store it
   * equals `revision()`.
   */
  compactedRevision(): Revision;
  /**
   * Only on storage that several processes share. Resolves when reads and watches include every write that any process
   * acknowledged before the call. Concurrent calls share one round trip.
   * @throws StorageError `Unavailable`, `Closed`.
   */
  sync?(): Promise<void>;

  get(key: string): Promise<StoredRecord | undefined>;
  /** @throws StorageError `Compacted`, `FutureRevision`, `Closed`. */
  list(options: ListOptions): Promise<ListResult>;
  /**
   * Creates a key if it does not exist. `value` is not copied, so the caller must not modify it afterwards.
   * @throws StorageError `Closed`, `Full`, `Broken`, `Busy`, `TooLarge`, `InvalidKey`, `Unavailable`, `Indeterminate` or
   * `EtcdFull`, as do `update` and `delete`.
   */
  create(key: string, value: Uint8Array): Promise<WriteResult>;
  /** Writes only if the key's `modRevision` is `expected`. */
  update(key: string, value: Uint8Array, expected: Revision): Promise<WriteResult>;
  /** Deletes only if the key's `modRevision` is `expected`. */
  delete(key: string, expected: Revision): Promise<WriteResult>;
  /**
   * Watches the writes with a revision above `after`, without gaps or duplicates. The watch ends without an error if
   * the signal aborts, the store closes, or the consumer is so slow that its buffer overflows. After an overflow, watch
   * again from the last revision received. If `after` is in the future, the watch waits for it. A consumer that falls
   * 1 MiB behind continues from the history, and gets `Compacted` if that no longer has its next event.
   *
   * The watch starts when this method is called, not on the first read. Unless `after` is in the future, the first
   * batch is available immediately and may be empty. While only other prefixes are written, an empty batch reports
   * progress every few seconds. Concurrent `next` calls are not supported.
   * @throws StorageError `Compacted` or `Closed`. `next` rejects with `Compacted` if a compaction overtakes a consumer
   * that is still catching up, or if the cache of etcd had to be reloaded.
   */
  watch(options: WatchOptions): AsyncIterable<WatchBatch>;
  /**
   * Discards the events up to and including `revision`. Lists at older revisions, including paginated lists in
   * progress, and watches from older revisions then fail. As in etcd, the state at `revision` itself stays readable.
   * Does nothing if `revision` is already compacted. Resolves when the compaction is durable.
   * @throws StorageError `FutureRevision`.
   */
  compact(revision: Revision): Promise<void>;
}

/** The codes of `StorageError`, with the HTTP status that API clients receive for each. */
export type StorageErrorCode =
  /** The history that a list or watch needs was compacted (HTTP 410). List again and continue from the list's revision. */
  | "Compacted"
  /** Storage has not reached the requested revision (HTTP 504). Retry, or check whether the data was restored from an older backup. */
  | "FutureRevision"
  /** Storage was closed (HTTP 503). Open it again. */
  | "Closed"
  /** The data on disk is corrupt or has an unsupported format. Restore the directory from a backup, or move it aside to start empty. */
  | "Corrupt"
  /** The data directory is already open. Stop the process that holds it, or use another directory. */
  | "Locked"
  /** The size limit is reached or the disk is full (HTTP 500). Delete objects, free disk space or raise `sizeBytesMax`. */
  | "Full"
  /** A disk write or sync failed, so pending writes may or may not be stored and new ones are rejected (HTTP 500). Check the disk, then restart. */
  | "Broken"
  /** More than 64 MiB of writes would be queued for the disk, or etcd is overloaded (HTTP 504 with `Retry-After`). Retry later. */
  | "Busy"
  /** The value exceeds 4 MiB, or etcd's request size limit (HTTP 413). Split the object. */
  | "TooLarge"
  /** The key is empty, longer than 1,024 bytes or not well-formed Unicode (HTTP 400). Correct the object's name. */
  | "InvalidKey"
  /** The data directory cannot be created, read or written. Give the user access, or use another directory. */
  | "NoAccess"
  /** etcd is unreachable or has no leader, and nothing was written (HTTP 503). Check etcd, then retry. */
  | "Unavailable"
  /** etcd did not confirm a write, which may or may not be stored (HTTP 504). Read the object before you retry. */
  | "Indeterminate"
  /** etcd has exceeded its space quota (HTTP 500), and may have stored the write that exceeded it. Delete objects, compact and defragment etcd, and disarm its alarm. */
  | "EtcdFull"
  /** The etcd prefix holds other data, or an unfinished migration. Use another `--etcd-prefix`, or finish the migration. */
  | "PrefixInUse"
  /** This version of etcd can report watch progress ahead of its events. Upgrade to 3.4.31, 3.5.13 or later. */
  | "EtcdTooOld";

/** Whether a write that failed with this error may have been stored nevertheless. */
export function mayBeStored(error: unknown): boolean {
  return error instanceof StorageError && (error.code === "Indeterminate" || error.code === "EtcdFull");
}

/** A storage failure. `code` identifies the cause. */
export class StorageError extends Error {
  override readonly name = "StorageError";
  readonly code: StorageErrorCode;
  constructor(code: StorageErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
