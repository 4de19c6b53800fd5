/**
 * A revision of the whole store. Revisions rise by at least one with each write, are never reused, also not after a
 * crash, and start above 0. Only this folder computes with them: elsewhere a revision is opaque text.
 */
export type Revision = number & { readonly __brand: "Revision" };

/** One key as it stands at some revision. Values are bytes encoded once; nobody changes them in place. */
export interface StoredRecord {
  readonly key: string;
  readonly value: Uint8Array;
  /** Revision of the last write to this key. */
  readonly modRevision: Revision;
  /** Revision at which this key came into being. */
  readonly createRevision: Revision;
}

/** One write in the history. `previous` is what a selector needs to tell "left" and "entered" from "changed". */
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

/** A step of a watch: the events after the last step, in revision order. */
export interface WatchBatch {
  readonly events: readonly StorageEvent[];
  /** The watch is complete up to here, for its prefix: a bookmark may name this revision. */
  readonly progress: Revision;
}

export interface ListOptions {
  readonly prefix: string;
  /** Most records to return; no limit when absent. */
  readonly limit?: number;
  /** Return only keys after this one, in byte order. */
  readonly after?: string;
  /** Read the state as of this revision; the newest when absent. */
  readonly revision?: Revision;
}

export interface ListResult {
  readonly records: readonly StoredRecord[];
  /** The revision that was read. */
  readonly revision: Revision;
  /** How many more keys with the prefix stand behind the last one returned. */
  readonly remaining: number;
}

/** What became of a write. Losing a race is an expected outcome, not an exception. */
export type WriteResult =
  | { readonly outcome: "written"; readonly revision: Revision }
  /** `create` on a key that exists, or a write that names another revision than the key's; with what stands there. */
  | { readonly outcome: "conflict"; readonly current: StoredRecord | undefined };

/**
 * The revisioned key-value store behind the API server, with a bounded history and watches. Keys are ordered by their bytes.
 *
 * - A write is acknowledged, and becomes visible to readers and watchers, only when it is durable. A conflict is reported
 *   only when the winning write is durable.
 * - Each write increases the revision by one. A revision is never reused, even after a crash.
 * - All pages of a list can be read at one revision while writes continue.
 * - A watch has no gaps or duplicates, and its progress never runs ahead of its events.
 * - A key is at most 1,024 bytes of well-formed Unicode, and a value at most 4 MiB. At most 64 MiB of values are queued
 *   for the disk.
 *
 * There are no multi-key transactions, leases or replication.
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
   * The events up to and including this revision have been forgotten: a list at an older revision and a watch from an
   * older one fail. In a new store it is `revision()`.
   */
  compactedRevision(): Revision;

  get(key: string): Promise<StoredRecord | undefined>;
  /** @throws StorageError `Compacted`, `FutureRevision`, `Closed`. */
  list(options: ListOptions): Promise<ListResult>;
  /**
   * Writes only if there is no such key. The store keeps `value` itself: the caller must not change it afterwards.
   * @throws StorageError `Closed`, `Full`, `Broken`, `Busy`, `TooLarge`, `InvalidKey`; so do `update` and `delete`.
   */
  create(key: string, value: Uint8Array): Promise<WriteResult>;
  /** Writes only if the key's `modRevision` is `expected`. */
  update(key: string, value: Uint8Array, expected: Revision): Promise<WriteResult>;
  /** Deletes only if the key's `modRevision` is `expected`. */
  delete(key: string, expected: Revision): Promise<WriteResult>;
  /**
   * Follows the writes with a revision above `after`, without gap or duplicate. It ends without error when the signal
   * aborts, when the store closes, and when the reader falls so far behind that its bounded buffer overflows: the
   * reader then watches again from its last revision. A revision in the future is waited for.
   *
   * The watch is registered by the call, not by the first read. Its first batch comes at once (empty where there is
   * nothing to catch up with, but only once `after` is reached); later an empty batch tells progress of a quiet prefix
   * every few seconds, as long as the store moves. One reader at a time.
   * @throws StorageError at the call: `Compacted` when the history after `after` is gone, `Closed`. From `next`:
   * `Compacted` when the history is compacted away before a reader that is still catching up has come to it.
   */
  watch(options: {
    readonly prefix: string;
    readonly after: Revision;
    readonly signal: AbortSignal;
  }): AsyncIterable<WatchBatch>;
  /**
   * Forgets the events up to and including `revision`. Lists at an older revision (pages that are still open) and
   * watches from an older one then fail; the state at `revision` itself stays readable, as in etcd. A revision that
   * is compacted already is fine. Durable when it resolves.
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
  /** More than 64 MiB of writes would be queued for the disk (HTTP 504 with `Retry-After`). Retry later. */
  | "Busy"
  /** The value exceeds 4 MiB (HTTP 413). Split the object. */
  | "TooLarge"
  /** The key is empty, longer than 1,024 bytes or not well-formed Unicode (HTTP 400). Correct the object's name. */
  | "InvalidKey"
  /** The data directory cannot be created, read or written. Give the user access, or use another directory. */
  | "NoAccess";

/** A failure of the store that its caller cannot go on from. */
export class StorageError extends Error {
  override readonly name = "StorageError";
  readonly code: StorageErrorCode;
  constructor(code: StorageErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
