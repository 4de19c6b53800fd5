import { constants } from "node:fs";
import { type FileHandle, mkdir, open, readdir, rename, rm, stat, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";

import { checkPath, PathQueue } from "../disk-paths.ts";
import type { Disk, DiskLog, DiskLogOptions, DiskReader, DiskReplaceOptions } from "../disk.ts";
import { copyBytes, plainBytes } from "./bytes.ts";

/** Suffix of the temporary file of a `replace`. `list` hides any that a crash left behind. */
const unfinishedSuffix = ".unfinished";
/** Space preallocated in a log with durable appends, enough for a few hundred small records. */
const reservedBytes = 64 * 1024;
/** Makes each write synchronous. Only on Linux does it also flush the drive's cache, as a sync does. */
const durableFlag = process.platform === "linux" ? constants.O_DSYNC : undefined;
/** Without `O_NONBLOCK`, which does not affect regular files, opening a FIFO waits for its other end. */
const readFlags = constants.O_RDONLY | constants.O_NONBLOCK;
const writeFlags = constants.O_WRONLY | constants.O_CREAT | constants.O_NONBLOCK;

/** A folder of the local file system. */
export class NodeDisk implements Disk {
  readonly #root: string;
  readonly #queue = new PathQueue();

  constructor(root: string) {
    this.#root = root;
  }

  async read(path: string): Promise<Uint8Array | undefined> {
    return this.#inOrder(path, async (file) => {
      const { handle } = (await openToRead(file)) ?? {};
      try {
        return handle && plainBytes(await handle.readFile());
      } finally {
        await handle?.close();
      }
    });
  }

  async openReader(path: string): Promise<DiskReader | undefined> {
    return this.#inOrder(path, async (file) => {
      const opened = await openToRead(file);
      if (opened === undefined) return undefined;
      const { handle, size } = opened;
      return {
        sizeBytes: size,
        async read(at, length) {
          const bytes = new Uint8Array(Math.min(length, size - at));
          let filled = 0;
          for (let count = -1; count !== 0 && filled < bytes.length; filled += count)
            count = (await handle.read(bytes, filled, bytes.length - filled, at + filled)).bytesRead;
          return bytes.subarray(0, filled);
        },
        [Symbol.asyncDispose]: () => handle.close(),
      };
    });
  }

  async replace(path: string, content: Uint8Array, { mode }: DiskReplaceOptions = {}): Promise<void> {
    return this.#replace(path, copyBytes(content), mode);
  }

  async replaceInChunks(path: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    return this.#replace(path, chunks);
  }

  #replace(path: string, content: Uint8Array | AsyncIterable<Uint8Array>, mode?: number): Promise<void> {
    return this.#inOrder(path, async (file) => {
      await makeFolder(dirname(file));
      const unfinished = file + unfinishedSuffix;
      const handle = await open(unfinished, writeFlags | constants.O_TRUNC, mode);
      try {
        // A file that a crash left behind keeps its old mode.
        if (mode !== undefined) await handle.chmod(mode);
        await writeFile(handle, content);
        await handle.sync();
      } catch (error) {
        // The partial file would keep a full disk full.
        await rm(unfinished).catch(() => {});
        throw error;
      } finally {
        await handle.close();
      }
      await rename(unfinished, file);
      await syncFolder(dirname(file));
    });
  }

  async openLog(path: string, { durableAppends = false }: DiskLogOptions = {}): Promise<DiskLog> {
    return this.#inOrder(path, async (file) => {
      await makeFolder(dirname(file));
      const handle = await open(
        file,
        writeFlags | (durableAppends ? (durableFlag ?? 0) : constants.O_APPEND),
      );
      await syncFolder(dirname(file));
      const { size } = await handle.stat();
      return new NodeDiskLog(path, handle, {
        sizeBytes: size,
        durableAppends,
        inOrder: (work) => this.#inOrder(path, work),
      });
    });
  }

  async remove(path: string): Promise<void> {
    return this.#inOrder(path, async (file) => {
      await rm(file, { force: true });
      const folder = dirname(file);
      if (await exists(folder)) await syncFolder(folder);
    });
  }

  async list(folder: string): Promise<readonly string[]> {
    try {
      const entries = await readdir(this.#locate(folder), { withFileTypes: true });
      return entries
        .filter((entry) => entry.isFile() && !entry.name.endsWith(unfinishedSuffix))
        .map((entry) => entry.name)
        .sort();
    } catch (error) {
      if (isAbsent(error)) return [];
      throw error;
    }
  }

  /** Serializes the operations on one file. */
  #inOrder<T>(path: string, work: (file: string) => Promise<T>): Promise<T> {
    const file = this.#locate(path);
    return this.#queue.run(file, () => work(file));
  }

  #locate(path: string): string {
    checkPath(path);
    return join(this.#root, path);
  }
}

interface LogOptions {
  readonly sizeBytes: number;
  readonly durableAppends: boolean;
  readonly inOrder: <T>(work: () => Promise<T>) => Promise<T>;
}

class NodeDiskLog implements DiskLog {
  readonly #path: string;
  readonly #handle: FileHandle;
  readonly #options: LogOptions;
  #sizeBytes: number;
  /** The file's size on disk, including preallocated space. Only used with durable appends. */
  #reservedToBytes: number;
  #closed = false;
  #failure: unknown;
  /** The queued sync, which later calls share until the next append. */
  #waitingSync: Promise<void> | undefined;

  constructor(path: string, handle: FileHandle, options: LogOptions) {
    this.#path = path;
    this.#handle = handle;
    this.#sizeBytes = options.sizeBytes;
    this.#options = options;
    this.#reservedToBytes = options.sizeBytes;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  async append(bytes: Uint8Array): Promise<void> {
    this.#checkOpen();
    const copy = copyBytes(bytes);
    const atBytes = this.#sizeBytes;
    this.#sizeBytes += copy.length;
    this.#waitingSync = undefined;
    return this.#write(() =>
      this.#options.durableAppends ? this.#writeDurably(copy, atBytes) : this.#handle.appendFile(copy),
    );
  }

  async sync(): Promise<void> {
    this.#checkOpen();
    this.#waitingSync ??= this.#write(async () => {
      this.#waitingSync = undefined;
      await this.#handle.datasync();
    });
    return this.#waitingSync;
  }

  async truncate(sizeBytes: number): Promise<void> {
    this.#checkOpen();
    this.#sizeBytes = Math.min(this.#sizeBytes, sizeBytes);
    this.#waitingSync = undefined;
    return this.#write(async () => {
      const { size } = await this.#handle.stat();
      if (size > sizeBytes) await this.#handle.truncate(sizeBytes);
      this.#reservedToBytes = Math.min(size, sizeBytes);
      await this.#handle.datasync();
    });
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    return this.#options.inOrder(() => this.#handle.close());
  }

  /** Writes into the preallocated space, and extends it if it is too small. */
  async #writeDurably(bytes: Uint8Array, atBytes: number): Promise<void> {
    let content = bytes;
    if (atBytes + bytes.length > this.#reservedToBytes) {
      content = new Uint8Array(bytes.length + reservedBytes);
      content.set(bytes);
    }
    for (let at = 0; at < content.length;)
      at += (await this.#handle.write(content, at, content.length - at, atBytes + at)).bytesWritten;
    this.#reservedToBytes = Math.max(this.#reservedToBytes, atBytes + content.length);
    if (durableFlag === undefined) await this.#handle.datasync();
  }

  /**
   * Writes in order, and refuses all writes after a failure. The kernel may drop the pages of a failed sync and report
   * success for the next one, so the content is unknown until the file is read again.
   */
  #write(work: () => Promise<void>): Promise<void> {
    return this.#options.inOrder(async () => {
      if (this.#failure !== undefined) {
        throw new Error(`cannot write to ${this.#path}: an earlier write failed; reopen the log`, {
          cause: this.#failure,
        });
      }
      try {
        await work();
      } catch (error) {
        this.#failure = error;
        throw error;
      }
    });
  }

  #checkOpen(): void {
    if (this.#closed) throw new Error(`cannot write to ${this.#path}: the log is closed; reopen it`);
  }
}

/** Returns `undefined` if the file does not exist. Refuses FIFOs and devices, which may never end. */
async function openToRead(file: string): Promise<{ handle: FileHandle; size: number } | undefined> {
  const handle = await open(file, readFlags).catch(undefinedIfAbsent);
  if (handle === undefined) return undefined;
  try {
    const stats = await handle.stat();
    if (stats.isFile()) return { handle, size: stats.size };
    throw new Error(`${file} is not a regular file; remove it or use another path`);
  } catch (error) {
    await handle.close();
    throw error;
  }
}

/** Creates a folder with its parents, so that they survive a crash. */
async function makeFolder(folder: string): Promise<void> {
  const firstMade = await mkdir(folder, { recursive: true });
  if (firstMade === undefined) return;
  for (let made = folder; made.length >= firstMade.length; made = dirname(made))
    await syncFolder(dirname(made));
}

async function syncFolder(folder: string): Promise<void> {
  const handle = await open(folder, "r");
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

async function exists(path: string): Promise<boolean> {
  return stat(path).then(
    () => true,
    () => false,
  );
}

function undefinedIfAbsent(error: unknown): undefined {
  if (isAbsent(error)) return undefined;
  throw error;
}

function isAbsent(error: unknown): boolean {
  return error instanceof Error && "code" in error && (error.code === "ENOENT" || error.code === "ENOTDIR");
}
