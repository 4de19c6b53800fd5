import { availableParallelism, totalmem } from "node:os";
import { PerformanceObserver } from "node:perf_hooks";
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import type { Clock } from "@meridian/runtime";
import { MajorCollections } from "./major-collections.ts";
import { heapFlags, MemoryPressure } from "./memory-pressure.ts";
import { unusedPageCache } from "./page-cache.ts";
import { startupFlags } from "./startup-flags.ts";

const checkIntervalMs = 50;

export interface HeapTuning {
  /** Set it while the process is not ready. */
  isStarting: boolean;
}

/**
 * Keeps V8 within the container's memory limit, which it would otherwise exceed with garbage and unused pages.
 * `--optimize-for-size` prevents that, but doubles the garbage collector's pauses, so it is on only while it is needed.
 */
export function fitHeapToContainer(): HeapTuning {
  const tuning = { isStarting: true };
  const limitBytes = process.constrainedMemory();
  if (!(limitBytes > 0) || limitBytes > totalmem()) return tuning;
  // The pool keeps up to 32 MiB of freed pages.
  setFlagsFromString("--no-large-page-pool");
  const pressure = new MemoryPressure(limitBytes);
  const unusedCacheBytes = unusedPageCache(limitBytes);
  let applied: readonly string[] = [];
  let checkedAtMs = -Infinity;
  const check = (): void => {
    if (performance.now() - checkedAtMs < checkIntervalMs) return;
    checkedAtMs = performance.now();
    const freeBytes = process.availableMemory() + unusedCacheBytes();
    const reading = { nowMs: checkedAtMs, freeBytes, isStarting: tuning.isStarting };
    const optimizesForSize = pressure.shouldOptimizeForSize(reading);
    const state = { ...reading, limitBytes, optimizesForSize, heapBytes: getHeapStatistics().used_heap_size };
    const flags = heapFlags(state, Number.parseInt(process.versions.node));
    for (const flag of flags) if (!applied.includes(flag)) setFlagsFromString(flag);
    applied = flags;
  };
  check();
  new PerformanceObserver(check).observe({ type: "gc" });
  return tuning;
}

/** Adds `garbageCollection` to a clock. It reports none during startup, when there is no failover to delay. */
export function withGarbageCollections(clock: Clock, tuning: HeapTuning): Clock {
  const collections = new MajorCollections(clock);
  const observer = new PerformanceObserver((list) => collections.record(list.getEntries()));
  observer.observe({ type: "gc" });
  return {
    ...clock,
    garbageCollection() {
      // The observer would get these only in the next iteration of the event loop.
      collections.record(observer.takeRecords());
      return tuning.isStarting ? undefined : collections.current;
    },
  };
}

/** Some flags are fixed at startup, so this replaces the process with one that has them. */
export function restartWithStartupFlags(): void {
  const { execPath, execArgv, argv, env } = process;
  const flags = startupFlags({
    given: [...execArgv, env["NODE_OPTIONS"]].join(" "),
    memoryLimitBytes: process.constrainedMemory() > totalmem() ? 0 : process.constrainedMemory(),
    heapLimitBytes: getHeapStatistics().heap_size_limit,
    cores: availableParallelism(),
  });
  if (flags.length > 0) process.execve?.(execPath, [execPath, ...flags, ...execArgv, ...argv.slice(1)], env);
}

/** The container's memory limit. A heap limit below half of it lowers it. */
export function memoryLimitBytes(): number {
  return Math.min(process.constrainedMemory() || Infinity, 2 * getHeapStatistics().heap_size_limit);
}
