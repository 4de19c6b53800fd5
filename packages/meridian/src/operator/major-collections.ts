import { constants, type PerformanceEntry } from "node:perf_hooks";
import type { Clock } from "@meridian/runtime";

/** V8 plans to finish marking in 500 ms. The timeout covers a collection that only ends when more memory is allocated. */
const timeoutMs = 750;
/**
 * Work waits for at most this share of the time. When memory is short, one collection follows another, and waiting for all
 * would stall the failover of a large Gslb.
 */
const waitingShareMax = 0.5;

/**
 * Tracks whether V8 is between the start of incremental marking and the pause that ends that collection. V8 does not collect
 * the young generation meanwhile, so that pause grows with everything that is allocated before it.
 */
export class MajorCollections {
  readonly #clock: Pick<Clock, "after" | "monotonicMs">;
  #current: Promise<void> | undefined;
  #end: (() => void) | undefined;
  /** Collections that start earlier are not reported. On the monotonic clock. */
  #notBeforeMs = -Infinity;

  constructor(clock: Pick<Clock, "after" | "monotonicMs">) {
    this.#clock = clock;
  }

  /** See `Clock.garbageCollection`. */
  get current(): Promise<void> | undefined {
    return this.#current;
  }

  /** Takes Node's performance entries of type `gc`, oldest first. */
  record(entries: readonly PerformanceEntry[]): void {
    for (const entry of entries) {
      const kind = collectionKindOf(entry);
      if (kind === constants.NODE_PERFORMANCE_GC_INCREMENTAL) this.#start();
      else if (kind === constants.NODE_PERFORMANCE_GC_MAJOR) this.#end?.();
    }
  }

  #start(): void {
    const startMs = this.#clock.monotonicMs();
    if (startMs < this.#notBeforeMs) return;
    this.#current ??= new Promise((resolve) => {
      this.#end = () => {
        cancelTimeout();
        this.#current = this.#end = undefined;
        this.#notBeforeMs = startMs + (this.#clock.monotonicMs() - startMs) / waitingShareMax;
        resolve();
      };
      const cancelTimeout = this.#clock.after(timeoutMs, this.#end);
    });
  }
}

/** One of the `NODE_PERFORMANCE_GC_` constants, for an entry of type `gc`. */
export function collectionKindOf(entry: PerformanceEntry): number {
  return (entry as PerformanceEntry & { readonly detail: { readonly kind: number } }).detail.kind;
}
