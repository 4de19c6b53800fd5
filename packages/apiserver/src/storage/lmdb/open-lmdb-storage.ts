import type { Runtime } from "@meridian/runtime";
import { type Database, type RootDatabase, open } from "lmdb";
import { compareKeys } from "../key-order.ts";
import type { RecoveredState } from "../journal.ts";
import { RecordTree } from "../record-tree.ts";
import { type RetentionPolicy, defaultRetention } from "../retention.ts";
import { RevisionStore } from "../revision-store.ts";
import {
  type Revision,
  type Storage,
  type StorageEvent,
  type StoredRecord,
  StorageError,
} from "../storage.ts";
import { looksLikeLmdb } from "./data-file.ts";
import { type LockOwner, isOwnerRunning, thisProcess } from "./lock-owner.ts";
import { type LmdbTables, type Position, LmdbJournal, readPosition, writePosition } from "./lmdb-journal.ts";
import { decodeRecord, decodeUndo } from "./encoding.ts";

/** Options for `openLmdbStorage`. */
export interface LmdbStorageOptions {
  /** The data directory. It is created if it does not exist. */
  readonly path: string;
  /** The disk quota for state and history. Defaults to 2 GiB, like etcd's. Writes that exceed it fail with `Full`. */
  readonly sizeBytesMax?: number;
  /** Overrides parts of the default history retention. */
  readonly retention?: Partial<RetentionPolicy>;
}

const format = "meridian storage 1";
const formatKey: Buffer = Buffer.from("format");
const ownerKey: Buffer = Buffer.from("owner");

/**
 * Opens storage backed by LMDB. The directory is read once, here; all reads are then served from memory. A write is
 * acknowledged when its LMDB commit has been synced.
 *
 * The environment has three tables: `state` (key to record), `history` (revision to previous record) and `meta`
 * (format, current and compacted revision, owner). `encoding.ts` gives the encodings. LMDB has no checksums, so a
 * corrupt page is detected only if it is inconsistent with the rest.
 *
 * Only one process can have the directory open. The lock of a process that was killed is taken over.
 * @throws StorageError `Locked`, `Corrupt`, `NoAccess`, `Broken`.
 */
export async function openLmdbStorage(runtime: Runtime, options: LmdbStorageOptions): Promise<Storage> {
  const { path } = options;
  const sizeBytesMax = options.sizeBytesMax ?? 2 * 1_024 * 1_024 * 1_024;
  if (!looksLikeLmdb(path)) throw corrupt(path, "data.mdb is not an LMDB file");
  const tables = openTables(path, sizeBytesMax);
  const self = thisProcess(runtime.clock.now());
  let owns = false;
  try {
    acquireLock(tables, { path, self });
    owns = true;
    const position = initialize(tables, path);
    const recovered = load(tables, { path, position });
    tables.root.resetReadTxn();
    const onClose = (): void => releaseLock(tables);
    return new RevisionStore(runtime, {
      journal: new LmdbJournal(tables, { path, sizeBytesMax, position, onClose }),
      recovered,
      retention: {
        ...defaultRetention,
        bytesMax: Math.min(defaultRetention.bytesMax, Math.floor(sizeBytesMax / 4)),
        ...options.retention,
      },
    });
  } catch (error) {
    try {
      if (owns) releaseLock(tables);
      await tables.root.close();
    } catch {
      // Cleanup can also fail on a full disk. The next process to open the directory takes over the lock.
    }
    throw diskError(path, error) ?? error;
  }
}

function openTables(path: string, sizeBytesMax: number): LmdbTables {
  try {
    const root = open<Buffer, Buffer>({
      path,
      // Otherwise the library treats a path with a dot in its name as a file.
      noSubdir: false,
      encoding: "binary",
      keyEncoding: "binary",
      // This reserves address space, not disk space. The journal enforces the quota, because the library grows a full
      // map.
      mapSize: sizeBytesMax + Math.max(sizeBytesMax / 4, 64 * 1_024 * 1_024),
      maxDbs: 3,
      overlappingSync: false,
      // The journal defines the transactions, so the library must not batch on its own.
      eventTurnBatching: false,
      cache: false,
    });
    return {
      root,
      state: openTable(root, "state"),
      history: openTable(root, "history"),
      meta: openTable(root, "meta"),
    };
  } catch (cause) {
    throw openError(path, cause);
  }
}

function openTable(root: RootDatabase<Buffer, Buffer>, name: string): Database<Buffer, Buffer> {
  return root.openDB<Buffer, Buffer>({ name, encoding: "binary", keyEncoding: "binary", cache: false });
}

/** Checks and replaces the lock record in one write transaction, which LMDB serializes across processes. */
function acquireLock(tables: LmdbTables, options: { path: string; self: LockOwner }): void {
  const { root, meta } = tables;
  const { path, self } = options;
  const holders = lockHolders(root);
  const other = root.transactionSync(() => {
    const bytes = meta.get(ownerKey);
    const owner = bytes === undefined ? undefined : (JSON.parse(bytes.toString("utf8")) as LockOwner);
    if (owner !== undefined && isOwnerRunning(owner, self, holders)) return owner;
    meta.putSync(ownerKey, Buffer.from(JSON.stringify(self)));
    return undefined;
  });
  if (other !== undefined) {
    const who = other.pid === self.pid ? "this process" : `process ${other.pid} on ${other.host}`;
    throw new StorageError(
      "Locked",
      `cannot open the data directory ${path}: locked by ${who} since ${other.since}; ` +
        "stop that process or use another directory",
    );
  }
}

function releaseLock(tables: LmdbTables): void {
  tables.meta.removeSync(ownerKey);
}

/** Returns the PIDs that hold a lock on the lock file, from LMDB's reader table. */
function lockHolders(root: RootDatabase<Buffer, Buffer>): Set<number> {
  root.readerCheck();
  const lines = root.readerList().split("\n");
  return new Set(lines.map((line) => Number.parseInt(line, 10)).filter((pid) => !Number.isNaN(pid)));
}

/** Checks the format of an existing environment or initializes a new one, and returns its revisions. */
function initialize(tables: LmdbTables, path: string): Position {
  const { root, meta } = tables;
  const found = meta.get(formatKey)?.toString("utf8");
  if (found !== undefined && found !== format) {
    throw corrupt(path, `unsupported storage format "${found}" (expected "${format}")`);
  }
  const position = readPosition(meta);
  if (found !== undefined && position !== undefined) return position;
  if (found !== undefined || position !== undefined || tables.state.getKeysCount({ limit: 1 }) > 0) {
    throw corrupt(path, "the meta table is incomplete");
  }
  const start: Position = { revision: 1 as Revision, compacted: 1 as Revision };
  root.transactionSync(() => {
    meta.putSync(formatKey, Buffer.from(format));
    writePosition(meta, start);
  });
  return start;
}

/**
 * Loads the state and history. The history stores only previous values, so events are rebuilt from newest to oldest:
 * the latest write to a key is in the state, and each earlier write is the previous value of the next event on that
 * key.
 */
function load(tables: LmdbTables, options: { path: string; position: Position }): RecoveredState {
  const { path, position } = options;
  const records: StoredRecord[] = [];
  for (const { key, value } of tables.state.getRange({})) {
    const record = decodeRecord(key.toString("utf8"), value);
    const before = records.at(-1);
    if (before !== undefined && compareKeys(before.key, record.key) >= 0) {
      throw corrupt(path, `keys are out of order at "${record.key}"`);
    }
    records.push(record);
  }
  const tree = RecordTree.fromSorted(records);

  const undos = [...tables.history.getRange({})].map(({ value }) => decodeUndo(value));
  const expected = position.revision - position.compacted;
  if (undos.length !== expected) {
    throw corrupt(path, `the history has ${undos.length} entries, expected ${expected}`);
  }
  const newestFirst: StorageEvent[] = [];
  /** The records as of the event being rebuilt, for the keys that have changed since. */
  const later = new Map<string, StoredRecord | undefined>();
  for (let i = expected - 1; i >= 0; i--) {
    const { type, key, previous } = undos[i]!;
    const revision = (position.compacted + 1 + i) as Revision;
    const after = later.has(key) ? later.get(key) : tree.get(key);
    later.set(key, previous);
    if (type === "put" && after?.modRevision === revision) {
      newestFirst.push({ type, revision, record: after, previous });
    } else if (type === "delete" && after === undefined && previous !== undefined) {
      newestFirst.push({ type, revision, key, previous });
    } else {
      throw corrupt(path, `revision ${revision} of "${key}" is inconsistent with later revisions`);
    }
  }
  return { compacted: position.compacted, events: newestFirst.toReversed(), tree };
}

function corrupt(path: string, what: string, cause?: unknown): StorageError {
  return new StorageError(
    "Corrupt",
    `cannot read the data directory ${path}: ${what}; restore it from a backup, or move it aside to start with empty storage`,
    { cause },
  );
}

/**
 * Recognizes a full or failing disk, which LMDB reports as an I/O error. Asynchronous commits wrap it in `commitError`.
 */
function diskError(path: string, error: unknown): StorageError | undefined {
  if (!(error instanceof Error)) return undefined;
  const cause = "commitError" in error && error.commitError instanceof Error ? error.commitError : error;
  const isDiskError = /no space left|input\/output error/i.test(cause.message) || cause !== error;
  return isDiskError
    ? new StorageError(
        "Broken",
        `cannot write to the data directory ${path} (${cause.message}); check the disk for free space and I/O errors`,
        { cause: error },
      )
    : undefined;
}

function openError(path: string, cause: unknown): StorageError {
  const message = cause instanceof Error ? cause.message : String(cause);
  const code = cause instanceof Error && "code" in cause ? String(cause.code) : "";
  if (
    /EACCES|EPERM|EROFS|ENOTDIR|EEXIST|^(1|13|17|20|30)$/.test(code) ||
    /permission denied|read-only/i.test(message)
  ) {
    return new StorageError(
      "NoAccess",
      `cannot open the data directory ${path} (${message}); give this user write access to it, or use another directory`,
      { cause },
    );
  }
  return diskError(path, cause) ?? corrupt(path, message, cause);
}
