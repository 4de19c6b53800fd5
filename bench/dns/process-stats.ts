import { readFile, readdir } from "node:fs/promises";

// A server's resource usage covers all processes and threads of the session that it was started in.

/** The processes of a session, its leader first. */
export async function sessionProcesses(session: number): Promise<number[]> {
  const found: number[] = [];
  for (const entry of await readdir("/proc")) {
    if (!/^\d+$/.test(entry)) continue;
    const fields = await statFields(Number(entry));
    if (fields !== undefined && Number(fields[3]) === session) found.push(Number(entry));
  }
  return found.toSorted((a, b) => a - b);
}

/** User and system time of these processes, in seconds. A process that has exited counts as 0. */
export async function cpuSeconds(pids: readonly number[]): Promise<number> {
  let ticks = 0;
  for (const pid of pids) {
    const fields = await statFields(pid);
    if (fields !== undefined) ticks += Number(fields[11]) + Number(fields[12]);
  }
  return ticks / ticksPerSecond;
}

/** User and system time of this process's reaped children, in seconds. */
export async function waitedCpuSeconds(): Promise<number> {
  const fields = (await statFields(process.pid))!;
  return (Number(fields[13]) + Number(fields[14])) / ticksPerSecond;
}

export interface MemoryFigures {
  /** Resident memory, with shared pages counted once per process. */
  readonly rssMebibytes: number;
  /** Resident memory, with shared pages counted once in total. */
  readonly pssMebibytes: number;
}

export async function memoryOf(pids: readonly number[]): Promise<MemoryFigures> {
  let rss = 0;
  let pss = 0;
  for (const pid of pids) {
    const text = await readFile(`/proc/${pid}/smaps_rollup`, "utf8").catch(() => "");
    rss += Number(/^Rss:\s+(\d+)/m.exec(text)?.[1] ?? 0);
    pss += Number(/^Pss:\s+(\d+)/m.exec(text)?.[1] ?? 0);
  }
  return { rssMebibytes: rss / 1024, pssMebibytes: pss / 1024 };
}

/** The sum of these processes' highest resident memory since they started. */
export async function peakMebibytes(pids: readonly number[]): Promise<number> {
  let kibibytes = 0;
  for (const pid of pids)
    kibibytes += Number(/^VmHWM:\s+(\d+)/m.exec(await readFile(`/proc/${pid}/status`, "utf8"))?.[1]);
  return kibibytes / 1024;
}

/** Datagrams that the kernel dropped since the machine started because a socket's buffer was full. */
export async function udpBufferErrors(): Promise<number> {
  const [names, values] = (await readFile("/proc/net/snmp", "utf8"))
    .split("\n")
    .filter((line) => line.startsWith("Udp:"))
    .map((line) => line.split(" "));
  const at = (name: string): number => Number(values![names!.indexOf(name)]);
  return at("RcvbufErrors") + at("SndbufErrors");
}

/** USER_HZ: 100 on every Linux that Node runs on. */
const ticksPerSecond = 100;

/**
 * The fields of `/proc/PID/stat` from the state on: 1 is the parent, 3 the session, and 11 to 14 are utime, stime,
 * cutime and cstime.
 */
async function statFields(pid: number): Promise<string[] | undefined> {
  const text = await readFile(`/proc/${pid}/stat`, "utf8").catch(() => undefined);
  return text?.slice(text.lastIndexOf(")") + 2).split(" ");
}
