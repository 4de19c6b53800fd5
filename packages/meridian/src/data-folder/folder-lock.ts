import { randomUUID } from "node:crypto";
import { link, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { systemCodeOf } from "@meridian/runtime";
import { tryParseJson } from "@meridian/runtime/internal";
import { MeridianError } from "../meridian-error.ts";
import { makePrivateFolder } from "./make-folder.ts";
import { readTextIfPresent } from "./private-file.ts";

/** The content of a lock file. `startTime`, available only on Linux, detects a reused process ID. */
export interface LockHolder {
  readonly pid: number;
  readonly startTime?: string | undefined;
  /** Shown in the error message when the folder is locked. */
  readonly command: string;
}

const lockFileName = "lock";
const attemptsMax = 5;

/**
 * An exclusive lock on a data folder, held until it is released or the process exits. Two servers on one store would
 * overwrite each other's data. A stale lock of a dead process is taken over.
 */
export class FolderLock implements AsyncDisposable {
  readonly #path: string;
  readonly #content: string;
  private constructor(path: string, content: string) {
    this.#path = path;
    this.#content = content;
  }

  /** @throws MeridianError `FolderLocked` if a running process holds it, `FolderUnusable` if it is not writable */
  static async acquire(folder: string, command: string): Promise<FolderLock> {
    const path = join(folder, lockFileName);
    const { startTime } = await processStat(process.pid);
    const holder: LockHolder = { pid: process.pid, command, startTime };
    const content = `${JSON.stringify(holder)}\n`;
    // Use a random name, not the process ID: rewriting a draft that is already linked would briefly empty the lock.
    const draft = `${path}.${randomUUID()}`;
    try {
      await makePrivateFolder(folder);
      await writeFile(draft, content, { mode: 0o600 });
    } catch (error) {
      throw new MeridianError(
        "FolderUnusable",
        `cannot write to the data folder ${folder} (${systemCodeOf(error)}); make it writable, or use another folder with --data`,
        { cause: error },
      );
    }
    try {
      for (let attempt = 1; attempt <= attemptsMax; attempt++) {
        // Linking is atomic, so no process ever reads a partially written lock.
        if (await succeeds(link(draft, path), "EEXIST")) return new FolderLock(path, content);
        const found = await readTextIfPresent(path);
        if (found === undefined) continue;
        const other = parseHolder(found);
        if (other !== undefined && (await isAlive(other))) throw lockedBy(folder, other);
        await removeStale(path, found);
      }
    } finally {
      await rm(draft, { force: true });
    }
    throw new MeridianError(
      "FolderLocked",
      `cannot lock ${folder}: other processes are starting in it; try again, or use another folder with --data`,
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if ((await readTextIfPresent(this.#path)) === this.#content) await rm(this.#path, { force: true });
  }
}

/** The running process that holds the lock on `folder`, if any. */
export async function lockHolder(folder: string): Promise<LockHolder | undefined> {
  const found = await readTextIfPresent(join(folder, lockFileName));
  const holder = found === undefined ? undefined : parseHolder(found);
  return holder !== undefined && (await isAlive(holder)) ? holder : undefined;
}

/** Whether the process is still running. With `startTime`, a process that reuses its ID does not count. */
export async function isAlive(holder: {
  readonly pid: number;
  readonly startTime?: string | undefined;
}): Promise<boolean> {
  try {
    process.kill(holder.pid, 0);
  } catch (error) {
    // EPERM means that the process exists and belongs to another user.
    if (systemCodeOf(error) !== "EPERM") return false;
  }
  const { exited, startTime } = await processStat(holder.pid);
  if (exited) return false;
  return holder.startTime === undefined || startTime === undefined || startTime === holder.startTime;
}

/**
 * Two processes may find the same stale lock, so check the file after moving it, and restore it if it is a new lock.
 */
async function removeStale(path: string, stale: string): Promise<void> {
  const aside = `${path}.stale.${randomUUID()}`;
  if (!(await succeeds(rename(path, aside), "ENOENT"))) return;
  if ((await readTextIfPresent(aside)) !== stale) await succeeds(link(aside, path), "EEXIST");
  await rm(aside, { force: true });
}

function lockedBy(folder: string, holder: LockHolder): MeridianError {
  return new MeridianError(
    "FolderLocked",
    `${folder} is in use by process ${holder.pid} (${holder.command}); ` +
      `stop it with "npx --no-install meridian down --data ${folder}" or kill ${holder.pid}, or use another folder with --data`,
  );
}

/** Reads `/proc/<pid>/stat` (proc_pid_stat(5)), on Linux. The command before the fields may hold spaces and parentheses. */
async function processStat(
  pid: number,
): Promise<{ readonly startTime?: string | undefined; readonly exited: boolean }> {
  const stat = await readTextIfPresent(`/proc/${pid}/stat`);
  const fields = stat?.slice(stat.lastIndexOf(")") + 2).split(" ") ?? [];
  const [state, threads, startTime] = [fields[0], fields[17], fields[19]];
  // A zombie keeps its ID until its parent waits for it. Its other threads may still be writing.
  return { startTime, exited: state === "Z" && threads === "1" };
}

function parseHolder(text: string): LockHolder | undefined {
  // Treat a foreign or corrupt lock file as stale.
  const holder = tryParseJson(text) as LockHolder | null | undefined;
  return holder && Number.isInteger(holder.pid) ? holder : undefined;
}

async function succeeds(work: Promise<void>, exceptFor: string): Promise<boolean> {
  try {
    await work;
    return true;
  } catch (error) {
    if (systemCodeOf(error) === exceptFor) return false;
    throw error;
  }
}
