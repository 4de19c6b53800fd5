/** Node itself, the DNS server's threads and the snapshot need the rest. */
const heapShare = 0.7;
/** Reserved outside the heap, unless that leaves the heap less than half. */
const nonHeapBytes = 48 * 2 ** 20;
/** Node starts this many threads for V8, however few cores there are. */
const defaultPoolSize = 4;
/** With one thread, collections fall behind at a full budget, which raises the memory peak. */
const poolSizeMin = 2;

export interface ProcessLimits {
  /** The flags on the command line and in `NODE_OPTIONS`. */
  readonly given: string;
  /** 0 if there is none. */
  readonly memoryLimitBytes: number;
  readonly heapLimitBytes: number;
  readonly cores: number;
}

/** The flags that fit Node to a container with a memory limit. Those that the user has set are kept. */
export function startupFlags({
  given,
  memoryLimitBytes,
  heapLimitBytes,
  cores,
}: ProcessLimits): readonly string[] {
  if (!(memoryLimitBytes > 0)) return [];
  const isGiven = (name: string): boolean => given.replaceAll("_", "-").includes(name);
  const flags = new Map<string, number>();
  const heapBytes = heapBytesFor(memoryLimitBytes);
  // In a very large container V8 takes far less, and that is enough.
  if (heapBytes <= 2 * heapLimitBytes && !isGiven("--max-heap-size"))
    flags.set("--max-old-space-size", Math.floor(heapBytes / 2 ** 20));
  // All threads of the pool run during a major garbage collection. With too few cores, they delay the main thread.
  if (cores <= defaultPoolSize) flags.set("--v8-pool-size", Math.max(poolSizeMin, cores - 1));
  return [...flags].flatMap(([name, value]) => (isGiven(name) ? [] : `${name}=${value}`));
}

/**
 * V8's own limit is half of the memory, and at least 256 MiB. Half is less than a full budget of Gslbs needs during a failover.
 * 256 MiB is too much for a small container: during a major garbage collection, V8 lets the heap grow halfway to its limit.
 */
function heapBytesFor(memoryLimitBytes: number): number {
  const bytes = Math.min(heapShare * memoryLimitBytes, memoryLimitBytes - nonHeapBytes);
  // A heap of less than half would lower the memory budget.
  return Math.max(bytes, memoryLimitBytes / 2);
}
