import { constants, type PerformanceEntry } from "node:perf_hooks";
import type { Clock } from "@meridian/runtime";

/** V8 plans to finish marking in 500 ms. The timeout covers a collection that only ends when more memory is allocated. */
const timeoutMs = 750;

/** Tracks whether V8 is between the start of incremental marking and the pause that ends that collection. */
export class MajorCollections {
  readonly #clock: Pick<Clock, "after">;
  #current: Promise<void> | undefined;
  #end: (() => void) | undefined;

  constructor(clock: Pick<Clock, "after">) {
    this.#clock = clock;
  }

  /** See `Clock.garbageCollection`. */
  get current(): Promise<void> | undefined {
    return this.#current;
  }

  /** Takes Node's performance entries of type `gc`, oldest first. */
  record(entries: readonly PerformanceEntry[]): void {
    for (const entry of entries) {
      const { kind } = (entry as PerformanceEntry & { readonly detail: { readonly kind: number } }).detail;
      if (kind === constants.NODE_PERFORMANCE_GC_INCREMENTAL) this.#current ??= this.#untilEnd();
      else if (kind === constants.NODE_PERFORMANCE_GC_MAJOR) this.#end?.();
    }
  }

  #untilEnd(): Promise<void> {
    return new Promise((resolve) => {
      this.#end = () => {
        cancelTimeout();
        this.#current = undefined;
        resolve();
      };
      const cancelTimeout = this.#clock.after(timeoutMs, this.#end);
    });
  }
}
