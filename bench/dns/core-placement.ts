import { run } from "../../test/support/command.ts";

/**
 * Pins client and server to cores and runs them under SCHED_RR, as far as this machine permits. Like SCHED_FIFO it
 * preempts all normal work, but threads on one core take turns. Under SCHED_FIFO, V8's threads can deadlock, and a
 * client whose threads occupy all of a server's cores can starve it.
 */
export interface CorePlacement {
  /** A command prefix that pins the command and gives it the highest nice priority. */
  readonly highPriority: (cores: string) => readonly string[];
  /** A command prefix that pins the command and starts it under SCHED_RR. */
  readonly realTime: (cores: string) => readonly string[];
  /** Moves all threads of running processes to SCHED_RR. */
  readonly promote: (pids: readonly number[]) => Promise<void>;
  /** Describes what was permitted, for the report. */
  readonly note: string;
}

const roundRobin = ["chrt", "-r", "50"] as const;
const nice = ["nice", "-n", "-20"] as const;

/**
 * Detects what is permitted. Real-time scheduling keeps other work off the measured cores. Without it, other load on
 * the machine affects the figures, and the note says so.
 */
export async function corePlacement(): Promise<CorePlacement> {
  const hasRealTime = await permitted(roundRobin);
  const hasNice = await permitted(nice);
  const hasCores = await permitted(["taskset", "-c", "1"]);
  const pinned = (cores: string): string[] => (hasCores ? ["taskset", "-c", cores] : []);
  return {
    highPriority: (cores) => [...(hasNice ? nice : []), ...pinned(cores)],
    realTime: (cores) => [...(hasRealTime ? roundRobin : []), ...pinned(cores)],
    async promote(pids) {
      if (!hasRealTime) return;
      for (const pid of pids) await run("chrt", ["-a", "-r", "-p", "50", String(pid)]);
    },
    note: [
      hasRealTime
        ? "client and servers under SCHED_RR (servers start at nice -20)"
        : "real-time scheduling not permitted, so other load affects the results",
      hasCores ? "pinned with taskset" : "CPU pinning not permitted",
    ].join(", "),
  };
}

async function permitted(prefix: readonly string[]): Promise<boolean> {
  const tried = await run(prefix[0]!, [...prefix.slice(1), "true"]).catch(() => undefined);
  return tried?.code === 0;
}
