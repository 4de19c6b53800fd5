import type { Logger } from "@meridian/runtime";
import type { CommitGroup, CommittedState, Journal, RecoveredState } from "../journal.ts";
import { StorageError } from "../storage.ts";
import { encodeGroup } from "./log-entry.ts";
import { type OpenLog, type RecoveryContext, createLog, recoverLog } from "./log-recovery.ts";
import { type Manifest, encodeManifest, logFile, manifestFile, snapshotFile } from "./manifest.ts";
import { writeSnapshot } from "./snapshot.ts";

export interface WriteAheadJournalOptions {
  /** A snapshot is due when the logs have grown by this much, or by the size of the last snapshot if that is more. */
  readonly logBytesMin: number;
}

/** The state captured for the next snapshot. The next log starts after its revision. */
interface Rotation {
  readonly state: CommittedState;
  readonly baseTree: ReturnType<CommittedState["baseTree"]>;
  readonly events: ReturnType<CommittedState["events"]>;
}

/**
 * A journal in append-only files on the runtime's disk.
 *
 * Each group is appended to the current log as one frame and then synced. When the logs are large enough, the journal
 * starts a new log and writes a snapshot of the preceding state in the background. It then updates the manifest and
 * deletes the old files. After a crash at any point, all files in the manifest exist:
 *
 * ```text
 * manifest: no snapshot, logs from 1          log 1
 * rotate:                                     log 1, log 2 (header), snapshot 2 grows
 * manifest: snapshot 2, logs from 2           log 2, snapshot 2
 * ```
 */
export class WriteAheadJournal implements Journal {
  readonly #context: RecoveryContext;
  readonly #log: Logger;
  readonly #options: WriteAheadJournalOptions;
  #manifest: Manifest;
  #current: OpenLog;
  /** Bytes in the logs since the last snapshot. */
  #loggedBytes: number;
  /** The size of the current log up to its last durable group. */
  #durableBytes: number;
  #rotation: Rotation | undefined;
  #snapshotting: Promise<void> | undefined;

  private constructor(
    context: RecoveryContext,
    options: WriteAheadJournalOptions,
    recovered: { manifest: Manifest; log: OpenLog },
  ) {
    this.#context = context;
    this.#log = context.log;
    this.#options = options;
    this.#manifest = recovered.manifest;
    this.#current = recovered.log;
    this.#loggedBytes = recovered.log.disk.sizeBytes;
    this.#durableBytes = recovered.log.disk.sizeBytes;
  }

  /** @throws StorageError `Corrupt`. */
  static async open(
    context: RecoveryContext,
    options: WriteAheadJournalOptions,
  ): Promise<{ journal: WriteAheadJournal; recovered: RecoveredState }> {
    const { manifest, replay, log } = await recoverLog(context);
    return {
      journal: new WriteAheadJournal(context, options, { manifest, log }),
      recovered: replay.result(),
    };
  }

  async commit(group: CommitGroup): Promise<void> {
    const rotation = this.#rotation;
    if (rotation !== undefined) {
      this.#rotation = undefined;
      await this.#rotate(rotation);
    }
    const frame = encodeGroup(group, this.#current.nonce);
    try {
      await this.#current.disk.append(frame);
    } catch (cause) {
      if (!isOutOfSpace(cause)) throw cause;
      await this.#truncatePartialGroup();
      throw new StorageError(
        "Full",
        "cannot write to the write-ahead log: the disk is full; free disk space",
        {
          cause,
        },
      );
    }
    await this.#current.disk.sync();
    this.#durableBytes += frame.length;
    this.#loggedBytes += frame.length;
  }

  availableBytes(): number {
    return Number.POSITIVE_INFINITY;
  }

  committed(state: CommittedState): void {
    const dueAt = Math.max(this.#options.logBytesMin, this.#manifest.snapshot?.sizeBytes ?? 0);
    if (this.#loggedBytes < dueAt || this.#snapshotting !== undefined || this.#rotation !== undefined) return;
    this.#rotation = { state, baseTree: state.baseTree(), events: state.events() };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#snapshotting;
    await this.#current.disk.close();
  }

  /**
   * Truncates a partially written group, so that the next one follows the last complete frame. The log is reopened
   * first, because a handle is unusable after a failed write.
   */
  async #truncatePartialGroup(): Promise<void> {
    const { number, nonce } = this.#current;
    await this.#current.disk.close().catch(() => {});
    const disk = await this.#context.disk.openLog(`${this.#context.folder}/${logFile(number)}`);
    this.#current = { number, nonce, disk };
    await disk.truncate(this.#durableBytes);
  }

  async #rotate(rotation: Rotation): Promise<void> {
    const finished = this.#current;
    const { revision, compacted } = rotation.state;
    this.#current = await createLog(this.#context, { number: finished.number + 1, revision, compacted });
    this.#durableBytes = this.#current.disk.sizeBytes;
    this.#loggedBytes = this.#current.disk.sizeBytes;
    await finished.disk.close();
    this.#snapshotting = this.#snapshot(rotation, this.#current.number)
      .catch((error: unknown) => {
        // The logs still have all the data. The next rotation retries, and the partial file is removed at startup.
        this.#log.warn("failed to write a snapshot; keeping the write-ahead logs", { error: String(error) });
      })
      .finally(() => (this.#snapshotting = undefined));
  }

  async #snapshot(rotation: Rotation, number: number): Promise<void> {
    const { disk, folder } = this.#context;
    const before = this.#manifest;
    const sizeBytes = await writeSnapshot(disk, `${folder}/${snapshotFile(number)}`, {
      nonce: this.#context.nonce(),
      revision: rotation.state.revision,
      compacted: rotation.state.compacted,
      baseTree: rotation.baseTree,
      events: rotation.events,
    });
    const manifest: Manifest = { snapshot: { file: snapshotFile(number), sizeBytes }, firstLog: number };
    await disk.replace(`${folder}/${manifestFile}`, encodeManifest(manifest));
    this.#manifest = manifest;
    for (let old = before.firstLog; old < number; old++) await disk.remove(`${folder}/${logFile(old)}`);
    if (before.snapshot !== undefined) await disk.remove(`${folder}/${before.snapshot.file}`);
  }
}

function isOutOfSpace(cause: unknown): boolean {
  const code = cause instanceof Error && "code" in cause ? cause.code : undefined;
  return code === "ENOSPC" || code === "EDQUOT";
}
