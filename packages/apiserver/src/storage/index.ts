/**
 * The storage layer. The rest of the API server depends only on the `Storage` interface in `storage.ts`.
 *
 * - `revision-store.ts` implements it for one process, and `etcd/` for several. Both serve reads from `watch-cache.ts`.
 * - `record-tree.ts` holds the records of one revision in an immutable B+ tree, so a snapshot is one pointer.
 * - `history.ts`, `past-states.ts` and `retention.ts` keep the events and states since the last compaction.
 * - `watch-hub.ts` and `watcher.ts` deliver events, with one lookup per prefix length and one shared array per prefix.
 * - `commit-queue.ts` does group commit: the next group fills while the current one is synced.
 * - `journal.ts` is the interface to the disk, implemented by `memory/` (write-ahead log) and `lmdb/`.
 */

export { StorageError } from "./storage.ts";
export type { Storage, StorageErrorCode } from "./storage.ts";
export { openMemoryStorage } from "./memory/open-memory-storage.ts";
export type { MemoryStorageOptions } from "./memory/open-memory-storage.ts";
export { defaultRetention } from "./retention.ts";
export type { RetentionPolicy } from "./retention.ts";
export { openLmdbStorage } from "./lmdb/open-lmdb-storage.ts";
export type { LmdbStorageOptions } from "./lmdb/open-lmdb-storage.ts";
export { migrateToEtcd, openEtcdStorage } from "./etcd/open-etcd-storage.ts";
export type { EtcdOptions, EtcdStorageOptions, MigrationResult } from "./etcd/options.ts";
