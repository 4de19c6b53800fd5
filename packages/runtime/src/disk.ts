/**
 * A folder of files with explicit durability: a crash may lose unsynced data, but never synced data.
 *
 * Paths are relative to the disk's root and use `/`. Operations on the same file are applied in call order.
 */
export interface Disk {
  /** Returns the file's content, or `undefined` if it does not exist. */
  read(path: string): Promise<Uint8Array | undefined>;
  /** Replaces a file atomically: a crash leaves the old or the new content. Durable when it resolves. */
  replace(path: string, content: Uint8Array, options?: DiskReplaceOptions): Promise<void>;
  /** Like `replace`, for content that is too large to hold in memory. `chunks` must not use the same file. */
  replaceInChunks?(path: string, chunks: AsyncIterable<Uint8Array>): Promise<void>;
  /** Opens a file that is too large to hold in memory. Returns `undefined` if it does not exist. */
  openReader?(path: string): Promise<DiskReader | undefined>;
  /** Opens a file for appending, creating it (and its folders) if it is absent. */
  openLog(path: string, options?: DiskLogOptions): Promise<DiskLog>;
  /** Removes a file if it exists. Durable when it resolves. */
  remove(path: string): Promise<void>;
  /** Names of the files directly in `folder` (`""` is the root), sorted. */
  list(folder: string): Promise<readonly string[]>;
}

/** Options of {@link Disk.replace}. */
export interface DiskReplaceOptions {
  /** The file's permission bits, which are set before any content is written. Default: decided by the umask. */
  readonly mode?: number;
}

/** Options of {@link Disk.openLog}. */
export interface DiskLogOptions {
  /**
   * Makes each append durable when it resolves, with one disk operation instead of two. Space is preallocated, because
   * growing a file costs more than overwriting it. The file may therefore end in zeros, which `read` returns and which
   * count as content when the log is reopened. Default false.
   */
  readonly durableAppends?: boolean;
}

/** A file that is open for reading. Replacing the file does not affect it. */
export interface DiskReader extends AsyncDisposable {
  /** Size in bytes when the file was opened. */
  readonly sizeBytes: number;
  /** Returns `length` bytes from the offset `at`, or fewer at the end of the file. */
  read(at: number, length: number): Promise<Uint8Array>;
}

/** An append-only file. */
export interface DiskLog {
  /** Size in bytes, appended but unsynced bytes included. */
  readonly sizeBytes: number;
  /** Appends bytes. They are visible to `read` when it resolves and durable after the next `sync`. */
  append(bytes: Uint8Array): Promise<void>;
  /** Resolves when everything appended before the call is durable. */
  sync(): Promise<void>;
  /** Truncates the file, for example to drop a torn tail found at startup. Durable when it resolves. */
  truncate(sizeBytes: number): Promise<void>;
  close(): Promise<void>;
}
