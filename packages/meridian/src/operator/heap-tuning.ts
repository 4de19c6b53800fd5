import { getHeapStatistics, setFlagsFromString } from "node:v8";

/** Node derives V8's heap limit from the container's memory limit, but never sets it below this. */
const smallestHeapLimitBytes = 256 * 2 ** 20;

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

/** The container's memory limit. V8 gives its heap half of that at most, so a smaller heap lowers it. */
export function memoryLimitBytes(): number {
  return Math.min(process.constrainedMemory() || Infinity, 2 * getHeapStatistics().heap_size_limit);
}
