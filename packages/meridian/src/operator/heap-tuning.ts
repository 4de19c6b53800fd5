import { getHeapStatistics, setFlagsFromString } from "node:v8";

/** Node derives V8's heap limit from the container's memory limit, but never sets it below this. */
const smallestHeapLimitBytes = 256 * 2 ** 20;
/** Node itself, the DNS server's threads and the snapshot need the rest. */
const heapShare = 0.7;

/**
 * In a container that is not much larger than V8's smallest heap limit, V8 sees no memory pressure and lets garbage accumulate until the
 * kernel kills the process. There, make it collect earlier, at the cost of some CPU time.
 */
export function fitHeapToContainer(): void {
  const limitBytes = process.constrainedMemory();
  if (!(limitBytes > 0) || limitBytes >= 2 * smallestHeapLimitBytes) return;
  setFlagsFromString("--optimize-for-size");
  setFlagsFromString("--heap-growing-percent=10");
}

/**
 * V8 gives its heap half of the container's memory, which is less than a full budget of Gslbs needs during a failover.
 * The limit is fixed at startup, so this replaces the process with one that has a higher limit. Older versions of Node
 * cannot do that, and a limit that the user has set is kept.
 */
export function restartWithLargerHeap(): void {
  const { execve } = process as { execve?: (file: string, args: string[], env: NodeJS.ProcessEnv) => never };
  const { execPath, execArgv, argv, env } = process;
  const heapBytes = heapShare * process.constrainedMemory();
  const isSet = /max[-_]old[-_]space[-_]size/.test([...execArgv, env["NODE_OPTIONS"]].join(" "));
  const defaultBytes = getHeapStatistics().heap_size_limit;
  // The default has an upper limit, which applies in a very large container or without one.
  if (isSet || heapBytes <= defaultBytes || heapBytes > 2 * defaultBytes) return;
  const flag = `--max-old-space-size=${Math.floor(heapBytes / 2 ** 20)}`;
  execve?.(execPath, [execPath, flag, ...execArgv, ...argv.slice(1)], env);
}

/** The container's memory limit. A heap limit below half of it lowers it. */
export function memoryLimitBytes(): number {
  return Math.min(process.constrainedMemory() || Infinity, 2 * getHeapStatistics().heap_size_limit);
}
