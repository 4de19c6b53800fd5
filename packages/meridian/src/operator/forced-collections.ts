import { totalmem } from "node:os";
import { constants, PerformanceObserver, type PerformanceEntry } from "node:perf_hooks";
import { processMemory } from "@meridian/dns/service/node";
import { collectionKindOf } from "./major-collections.ts";

const mebibyte = 2 ** 20;
/** A burst of large watch events can allocate about this much between two checks. */
const spareBytesMin = 16 * mebibyte;
/** If live objects take the memory, collecting again before it has grown by this much would only block the main thread. */
const growthBytesMin = 4 * mebibyte;
const checkIntervalMs = 5;

/** Decides when to force a full garbage collection. V8 does not know how close the container is to its limit. */
export class ForcedCollections {
  /** The most spare memory since the last forced collection. */
  #spareBytesMax = -Infinity;

  /** If it returns true, the caller must collect. */
  isDue(spareBytes: number): boolean {
    const isDue = spareBytes < spareBytesMin && spareBytes <= this.#spareBytesMax - growthBytesMin;
    this.#spareBytesMax = isDue ? -Infinity : Math.max(this.#spareBytesMax, spareBytes);
    return isDue;
  }
}

/**
 * Checks the memory after V8's own collections, so that an idle operator needs no timer. It polls during incremental
 * marking, because V8 collects nothing until that ends.
 */
export function collectNearMemoryLimit(): void {
  const { limitBytes, neededBytes, collector } = processMemory();
  if (limitBytes >= totalmem()) return;
  const collections = new ForcedCollections();
  let checkedAtMs = -Infinity;
  let polling: NodeJS.Timeout | undefined;
  const check = (): void => {
    if (collections.isDue(limitBytes - neededBytes())) collector.collectOnce();
    checkedAtMs = performance.now();
  };
  const record = (entry: PerformanceEntry): void => {
    const kind = collectionKindOf(entry);
    if (kind === constants.NODE_PERFORMANCE_GC_INCREMENTAL) {
      polling ??= setInterval(check, checkIntervalMs).unref();
    } else if (kind === constants.NODE_PERFORMANCE_GC_MAJOR) {
      clearInterval(polling);
      polling = undefined;
    }
  };
  new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) record(entry);
    if (performance.now() - checkedAtMs >= checkIntervalMs) check();
  }).observe({ type: "gc" });
}
