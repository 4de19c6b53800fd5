/** Node itself, the DNS server's threads and the snapshot need the rest. */
const heapShare = 0.7;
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
  const flags = new Map<string, number>();
  // V8 takes half of the memory, which is less than a full budget of Gslbs needs during a failover.
  // In a very large container it takes less, and that is enough.
  const heapBytes = heapShare * memoryLimitBytes;
  if (heapBytes > heapLimitBytes && heapBytes <= 2 * heapLimitBytes)
    flags.set("--max-old-space-size", Math.floor(heapBytes / 2 ** 20));
  // All threads of the pool run during a major garbage collection. With too few cores, they delay the main thread.
  if (cores <= defaultPoolSize) flags.set("--v8-pool-size", Math.max(poolSizeMin, cores - 1));
  return [...flags].flatMap(([name, value]) =>
    given.replaceAll("_", "-").includes(name) ? [] : `${name}=${value}`,
  );
}
