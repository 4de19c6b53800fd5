import { readdirSync, readFileSync } from "node:fs";
import { constants, setPriority } from "node:os";

/**
 * Lets the main thread run before V8's compiler and garbage collector threads. On a busy node, these four would take most of
 * the container's CPU share, and a failover would wait. Does nothing unless Node names its threads, as Node 26 does on Linux.
 */
export function lowerV8ThreadPriority(): void {
  try {
    for (const thread of readdirSync("/proc/self/task"))
      if (readFileSync(`/proc/self/task/${thread}/comm`, "utf8").includes("V8Worker"))
        setPriority(Number(thread), constants.priority.PRIORITY_BELOW_NORMAL);
  } catch {
    // A sandbox may forbid it, which only costs latency.
  }
}
