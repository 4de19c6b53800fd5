import { readFileSync } from "node:fs";
import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import { GarbageCollector } from "../../workers/garbage-collector.ts";

export interface ProcessMemory {
  /** The container's memory limit, or the machine's memory. */
  readonly limitBytes: number;
  /** The memory that the kernel cannot reclaim, and room for a garbage collection. */
  readonly neededBytes: () => number;
  readonly collector: Pick<GarbageCollector, "release" | "collect" | "collectOnce" | "collectIfDue">;
}

/** A collection copies live objects, and large arrays grow in steps. */
const heapReserveShare = 1 / 8;
const mebibyte = 2 ** 20;
/** For the kernel's own memory, and for what is allocated between two checks. */
const marginBytes = 3 * mebibyte;

export function processMemory(): ProcessMemory {
  return {
    limitBytes: Math.min(process.constrainedMemory() || Infinity, totalmem()),
    neededBytes: () => residentBytes() + heapReserveShare * getHeapStatistics().used_heap_size,
    collector: new GarbageCollector(),
  };
}

/** Whether the process can allocate this much more. Near the limit, it collects the garbage first. */
export function hasRoom({ limitBytes, neededBytes, collector }: ProcessMemory, nextBytes: number): boolean {
  const spareBytes = (): number => limitBytes - marginBytes - nextBytes - neededBytes();
  if (spareBytes() >= 0) return true;
  collector.collect();
  // Without some room, every following check would collect again.
  return spareBytes() >= mebibyte;
}

/** Unlike the RSS, this excludes the Node executable, and includes the page tables, which add up with many zones. */
function residentBytes(): number {
  try {
    const fields = readFileSync("/proc/self/status", "latin1").matchAll(/^(?:RssAnon|VmPTE):\s*(\d+) kB/gm);
    return [...fields].reduce((sum, field) => sum + 1024 * Number(field[1]), 0);
  } catch {
    return process.memoryUsage.rss();
  }
}
