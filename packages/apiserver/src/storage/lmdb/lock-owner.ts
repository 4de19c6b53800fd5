import { readFileSync, readlinkSync } from "node:fs";
import { hostname } from "node:os";

/**
 * The lock record of the process that has a data directory open. A killed process leaves its record behind, so the
 * record has enough detail to determine whether that process is still running.
 */
export interface LockOwner {
  readonly pid: number;
  readonly host: string;
  /** When the directory was opened, in ISO 8601. */
  readonly since: string;
  /** The process start time in kernel ticks, to detect PID reuse. Linux only. */
  readonly startTicks?: string;
  /** The kernel's boot ID, because a PID is meaningless after a reboot. Linux only. */
  readonly bootId?: string;
  /** The PID namespace, which differs between containers. Linux only. */
  readonly pidNamespace?: string;
}

export function thisProcess(nowMs: number): LockOwner {
  const startTicks = statOf(process.pid)?.startTicks;
  const bootId = read(() => readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim());
  const pidNamespace = read(() => readlinkSync("/proc/self/ns/pid"));
  return {
    pid: process.pid,
    host: hostname(),
    since: new Date(nowMs).toISOString(),
    ...(startTicks === undefined ? {} : { startTicks }),
    ...(bootId === undefined ? {} : { bootId }),
    ...(pidNamespace === undefined ? {} : { pidNamespace }),
  };
}

/**
 * Whether the owner is still running, as seen from `self`. `lockHolders` are the PIDs that hold an OS lock on LMDB's
 * lock file, which is the only evidence available for an owner in another PID namespace.
 */
export function isOwnerRunning(owner: LockOwner, self: LockOwner, lockHolders: ReadonlySet<number>): boolean {
  if (owner.bootId !== undefined && self.bootId !== undefined && owner.bootId !== self.bootId) return false;
  if (owner.pidNamespace !== self.pidNamespace) return lockHolders.has(owner.pid);
  if (!pidExists(owner.pid)) return false;
  const stat = statOf(owner.pid);
  if (stat === undefined) return true;
  return stat.state !== "Z" && (owner.startTicks === undefined || owner.startTicks === stat.startTicks);
}

function pidExists(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    // EPERM means that the process exists but belongs to another user.
    return error instanceof Error && "code" in error && error.code === "EPERM";
  }
}

/**
 * Reads fields 3 and 22 of /proc/PID/stat. Field 2 is the command name in parentheses and may contain any character.
 * State Z is a zombie, which has exited but has not been reaped.
 */
function statOf(pid: number): { state: string; startTicks: string } | undefined {
  const stat = read(() => readFileSync(`/proc/${pid}/stat`, "utf8"));
  const fields = stat?.slice(stat.lastIndexOf(")") + 2).split(" ");
  return fields && { state: fields[0] ?? "", startTicks: fields[19] ?? "" };
}

function read(get: () => string): string | undefined {
  try {
    return get();
  } catch {
    return undefined;
  }
}
