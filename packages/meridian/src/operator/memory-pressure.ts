const mebibyte = 2 ** 20;
/** With less free memory, V8 must optimize for size. It covers what can be allocated before that takes effect. */
const reserveBytes = 88 * mebibyte;
/** That frees memory, so stopping at once would keep the usage near the limit. */
const holdMs = 60_000;
/** With less free memory, compacting the heap matters more than short pauses. */
const criticalBytes = reserveBytes / 2;
/** Node never sets V8's heap limit below half of this, which is too much for a smaller container. */
const smallContainerBytes = 512 * mebibyte;
/** Up to this limit, the reserve is half of the memory or more, so memory always counts as short. */
const tinyContainerBytes = 2 * reserveBytes;
/**
 * Calls before V8's mid-tier compiler takes a function. With the default of 400, a start queues so many at once that malloc
 * keeps about 15 MiB afterwards.
 */
const callsBeforeCompiling = 3_000;
/** How many MiB a collection may move while V8 optimizes for size. V8's default can take 200 ms. */
const compactionMiB = { default: 12, limited: 1 };

export interface MemoryReading {
  readonly freeBytes: number;
  readonly isStarting: boolean;
  /** On the monotonic clock. */
  readonly nowMs: number;
}

/**
 * How much the heap of a small container may grow before the next major collection, in percent. Garbage may take half of
 * the memory above the reserve, because frequent collections slow down a large change.
 */
export function heapGrowthPercent(freeBytes: number, heapBytes: number): number {
  const percent = (50 * (freeBytes - reserveBytes)) / heapBytes;
  return Math.min(Math.max(10, 10 * Math.floor(percent / 10)), 50);
}

/**
 * How much the heap may grow while V8 optimizes for size, in percent. Garbage may take the memory above `criticalBytes`.
 * With a fixed 10%, a full budget can cause a major collection every 250 ms, which delays watch events.
 */
function sizeOptimizedGrowthPercent({ limitBytes, freeBytes, heapBytes, isStarting }: HeapState): number {
  // A tiny container has no memory to spare, and a start has no failover to delay.
  if (limitBytes <= tinyContainerBytes || isStarting) return 10;
  const percent = (100 * (freeBytes - criticalBytes)) / heapBytes;
  return Math.min(Math.max(10, 5 * Math.floor(percent / 5)), 30);
}

export interface HeapState extends Omit<MemoryReading, "nowMs"> {
  readonly limitBytes: number;
  readonly heapBytes: number;
  readonly optimizesForSize: boolean;
}

/** The V8 flags that keep the heap within the limit. They make garbage collections longer or more frequent as memory runs out. */
export function heapFlags(state: HeapState, nodeMajor: number): readonly string[] {
  const { limitBytes, freeBytes, heapBytes, isStarting, optimizesForSize } = state;
  const flags = [optimizesForSize ? "--optimize-for-size" : "--no-optimize-for-size"];
  if (limitBytes < smallContainerBytes) {
    const percent = optimizesForSize
      ? sizeOptimizedGrowthPercent(state)
      : heapGrowthPercent(freeBytes, heapBytes);
    flags.push(`--heap-growing-percent=${percent}`);
  }
  // V8 prints an error for an unknown flag, so these are set only for the image's version.
  if (nodeMajor === 26) {
    const size = isStarting || freeBytes < criticalBytes ? compactionMiB.default : compactionMiB.limited;
    flags.push(`--compaction-max-evacuated-bytes-mb-for-reduce-memory=${size}`);
    if (limitBytes <= tinyContainerBytes) flags.push(`--invocation-count-for-maglev=${callsBeforeCompiling}`);
  }
  return flags;
}

/** Decides when V8 must optimize for size, at the cost of longer garbage collections. */
export class MemoryPressure {
  readonly #limitBytes: number;
  #shortAtMs = -Infinity;

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes;
  }

  shouldOptimizeForSize({ freeBytes, isStarting, nowMs }: MemoryReading): boolean {
    if (freeBytes < reserveBytes) this.#shortAtMs = nowMs;
    if (this.#limitBytes <= tinyContainerBytes || nowMs - this.#shortAtMs < holdMs) return true;
    // A start has long steps, during which there are no readings.
    return isStarting && this.#limitBytes < smallContainerBytes;
  }
}
