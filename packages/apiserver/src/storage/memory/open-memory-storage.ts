import type { Runtime } from "@meridian/runtime";
import { noopJournal } from "../journal.ts";
import { RecordTree } from "../record-tree.ts";
import { type RetentionPolicy, defaultRetention } from "../retention.ts";
import { RevisionStore } from "../revision-store.ts";
import type { Revision, Storage } from "../storage.ts";
import { WriteAheadJournal } from "./write-ahead-journal.ts";

export interface MemoryStorageOptions {
  /** Whether to persist data on `runtime.disk`. If false, the data is lost when the process exits. */
  readonly persistent: boolean;
  /** The directory on the disk. Defaults to `storage`. */
  readonly folder?: string;
  /** Overrides parts of the default history retention. */
  readonly retention?: Partial<RetentionPolicy>;
  /** The minimum log size that triggers a snapshot. Defaults to 8 MiB. */
  readonly snapshotAfterBytes?: number;
}

/**
 * Opens in-memory storage, optionally persisted in a write-ahead log on the runtime's disk.
 *
 * The directory holds `manifest.json`, a snapshot and numbered logs. `frame.ts` and `log-entry.ts` give the encodings.
 * Corruption is reported with its file and offset. An incomplete commit at the end of the last log is truncated;
 * corruption of the last acknowledged commit cannot be distinguished from that.
 *
 * Without persistence, revisions start at the current time in microseconds, so clients of an earlier run must list
 * again.
 *
 * The directory is not locked: give each process its own.
 * @throws StorageError `Corrupt`.
 */
export async function openMemoryStorage(runtime: Runtime, options: MemoryStorageOptions): Promise<Storage> {
  const retention = { ...defaultRetention, ...options.retention };
  if (!options.persistent) {
    return new RevisionStore(runtime, {
      journal: noopJournal,
      recovered: { compacted: firstRevision(runtime), events: [], tree: RecordTree.empty },
      retention,
    });
  }
  const context = {
    disk: runtime.disk,
    folder: options.folder ?? "storage",
    log: runtime.log.child({ component: "storage" }),
    nonce: () => runtime.random.uint32(),
  };
  const opened = await WriteAheadJournal.open(context, {
    logBytesMin: options.snapshotAfterBytes ?? 8 * 1_024 * 1_024,
  });
  return new RevisionStore(runtime, { ...opened, retention });
}

/**
 * A non-persistent store starts at the current time in microseconds. After a restart, a client's revision is then too
 * old, so it gets a 410 and relists. If revisions restarted at 1, its watch would silently wait for a revision that
 * might be hours away and miss all changes until then.
 */
function firstRevision(runtime: Runtime): Revision {
  return Math.max(1, Math.floor(runtime.clock.now() * 1_000)) as Revision;
}
