import { messageOf, type Disk, type DiskLog, type Logger } from "@meridian/runtime";
import { type Revision, StorageError } from "../storage.ts";
import { findFrame, frameHeaderBytes, readFrame } from "./frame.ts";
import { type LogEntry, decodeEntry, encodeHeader } from "./log-entry.ts";
import { type Manifest, decodeManifest, encodeManifest, logFile, manifestFile } from "./manifest.ts";
import { Replay } from "./replay.ts";

/** A log that is open for appending. */
export interface OpenLog {
  readonly number: number;
  readonly nonce: number;
  readonly disk: DiskLog;
}

export interface Recovery {
  readonly manifest: Manifest;
  readonly replay: Replay;
  readonly log: OpenLog;
}

export interface RecoveryContext {
  readonly disk: Disk;
  readonly folder: string;
  readonly log: Logger;
  /** Generates the nonce for a new file. */
  readonly nonce: () => number;
}

/**
 * Recovers a store from disk, or initializes a new one.
 *
 * `manifest.json` names the snapshot, if there is one yet, and the first log after it. Logs are numbered consecutively.
 * The last log may end in a torn group whose sync was interrupted by a crash. That group was never acknowledged, so it
 * is truncated. Any other invalid frame or missing file is reported as `Corrupt`.
 *
 * Corruption of the last acknowledged group cannot be distinguished from a torn write.
 */
export async function recoverLog(context: RecoveryContext): Promise<Recovery> {
  const { disk, folder } = context;
  const files = new Set(await disk.list(folder));
  const manifestBytes = await disk.read(`${folder}/${manifestFile}`);
  if (manifestBytes === undefined) return createStore(context, files);

  const manifest = decodeManifest(manifestBytes);
  if (manifest === undefined)
    throw corrupt({ path: `${folder}/${manifestFile}`, offset: 0 }, "checksum mismatch");

  const replay = await readSnapshot(context, manifest);
  const last = Math.max(manifest.firstLog, ...[...files].map(logNumber));
  let log: OpenLog | undefined;
  for (let number = manifest.firstLog; number <= last; number++) {
    log = await readLog(context, { number, manifest, last, replay });
  }
  await removeStale(context, { files, manifest, last });
  return { manifest, replay, log: log! };
}

/** Creates a log and syncs its header. */
export async function createLog(
  context: RecoveryContext,
  options: { number: number; revision: Revision; compacted: Revision },
): Promise<OpenLog> {
  const nonce = context.nonce();
  const log = await context.disk.openLog(`${context.folder}/${logFile(options.number)}`);
  if (log.sizeBytes > 0) await log.truncate(0);
  await log.append(encodeHeader({ nonce, revision: options.revision, compacted: options.compacted }));
  await log.sync();
  return { number: options.number, nonce, disk: log };
}

/** A new store starts at revision 1, as in etcd, with no history. */
const start = { revision: 1 as Revision, compacted: 1 as Revision };
const headerBytes = encodeHeader({ nonce: 0, ...start }).length;

async function createStore(context: RecoveryContext, files: ReadonlySet<string>): Promise<Recovery> {
  // A crash may have left the first log without a manifest. It can hold only a header, because groups are written after
  // the manifest.
  const first = await context.disk.read(`${context.folder}/${logFile(1)}`);
  const leftovers = [...files].filter((file) => file !== logFile(1) && isDataFile(file));
  if (leftovers.length > 0 || (first !== undefined && first.byteLength > headerBytes)) {
    throw corrupt(
      { path: `${context.folder}/${manifestFile}`, offset: 0 },
      "the manifest is missing, but data files exist",
    );
  }
  const log = await createLog(context, { number: 1, ...start });
  const manifest: Manifest = { snapshot: undefined, firstLog: 1 };
  await context.disk.replace(`${context.folder}/${manifestFile}`, encodeManifest(manifest));
  return { manifest, replay: new Replay(start), log };
}

async function readSnapshot(context: RecoveryContext, manifest: Manifest): Promise<Replay> {
  if (manifest.snapshot === undefined) return new Replay(start);
  const path = `${context.folder}/${manifest.snapshot.file}`;
  const file = await readWhole(context.disk, path);
  if (file.length !== manifest.snapshot.sizeBytes) {
    throw corrupt(
      { path, offset: file.length },
      `the file has ${file.length} bytes, expected ${manifest.snapshot.sizeBytes}`,
    );
  }
  const header = readHeader(file);
  if (header === undefined) throw corrupt({ path, offset: 0 }, "header checksum mismatch");
  const replay = new Replay({ revision: header.compacted, compacted: header.compacted });
  const end = replayFrames(path, { file, nonce: header.nonce, replay });
  if (end !== file.length) throw corrupt({ path, offset: end }, "checksum mismatch");
  if (replay.revision !== header.revision) throw corrupt({ path, offset: end }, "the snapshot is truncated");
  return replay;
}

async function readLog(
  context: RecoveryContext,
  options: { number: number; manifest: Manifest; last: number; replay: Replay },
): Promise<OpenLog> {
  const { number, replay } = options;
  const isLast = number === options.last;
  const path = `${context.folder}/${logFile(number)}`;
  const file = await readWhole(context.disk, path);
  const header = readHeader(file);
  if (header === undefined) {
    // A header is synced before any group is written and before the manifest names the log. If the last log has no
    // header, the crash happened while it was being created.
    const isIncomplete = isLast && number > options.manifest.firstLog && file.length <= headerBytes;
    if (!isIncomplete) throw corrupt({ path, offset: 0 }, "header checksum mismatch");
    return createLog(context, { number, revision: replay.revision, compacted: replay.compacted });
  }
  apply(path, { offset: 0, entry: header, replay });
  const end = replayFrames(path, { file, nonce: header.nonce, replay });
  const log = isLast ? await context.disk.openLog(path) : undefined;
  if (end < file.length) {
    const later = findFrame(file, end + 1, header.nonce);
    if (log === undefined || later !== undefined)
      throw corrupt({ path, offset: end }, "checksum mismatch before the end of the log");
    context.log.warn("truncated an incomplete write at the end of the write-ahead log", {
      path,
      offset: end,
      bytes: file.length - end,
    });
    await log.truncate(end);
  }
  // A killed process may have written its last group without syncing it. Sync it before it becomes visible.
  await log?.sync();
  return { number, nonce: header.nonce, disk: log! };
}

/** Replays the frames after the header. Returns the offset of the first invalid frame, or the file size. */
function replayFrames(path: string, options: { file: Buffer; nonce: number; replay: Replay }): number {
  const { file, nonce, replay } = options;
  let offset = frameHeaderBytes + (readFrame(file, 0, 0)?.length ?? 0);
  for (;;) {
    const payload = readFrame(file, offset, nonce);
    if (payload === undefined) return offset;
    let entry: LogEntry;
    try {
      entry = decodeEntry(payload);
    } catch (cause) {
      throw corrupt({ path, offset }, messageOf(cause), cause);
    }
    apply(path, { offset, entry, replay });
    offset += frameHeaderBytes + payload.length;
  }
}

function apply(path: string, options: { offset: number; entry: LogEntry; replay: Replay }): void {
  try {
    options.replay.apply(options.entry);
  } catch (cause) {
    throw corrupt({ path, offset: options.offset }, messageOf(cause), cause);
  }
}

function readHeader(file: Buffer): (LogEntry & { kind: "header" }) | undefined {
  const payload = readFrame(file, 0, 0);
  if (payload === undefined) return undefined;
  const entry = decodeEntry(payload);
  return entry.kind === "header" ? entry : undefined;
}

async function readWhole(disk: Disk, path: string): Promise<Buffer> {
  const bytes = await disk.read(path);
  if (bytes === undefined) throw corrupt({ path, offset: 0 }, "the file is missing");
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** Removes files left over from an older manifest or an unfinished snapshot. */
async function removeStale(
  context: RecoveryContext,
  options: { files: ReadonlySet<string>; manifest: Manifest; last: number },
): Promise<void> {
  const { files, manifest, last } = options;
  const kept = new Set([manifestFile, manifest.snapshot?.file]);
  for (let number = manifest.firstLog; number <= last; number++) kept.add(logFile(number));
  for (const file of files)
    if (isDataFile(file) && !kept.has(file)) await context.disk.remove(`${context.folder}/${file}`);
}

function logNumber(file: string): number {
  return file.startsWith("log-") && isDataFile(file) ? Number(file.slice("log-".length)) : 0;
}

function isDataFile(file: string): boolean {
  return /^(log|snapshot)-\d{10}$/.test(file);
}

function corrupt(at: { path: string; offset: number }, what: string, cause?: unknown): StorageError {
  return new StorageError(
    "Corrupt",
    `cannot read ${at.path} at offset ${at.offset}: ${what}; restore the data directory from a backup, or move it aside to start with empty storage`,
    { cause },
  );
}
