import type { Clock } from "@meridian/runtime";

/** Decoding a larger object takes several milliseconds, so other I/O is handled before the result is processed. */
export const largeObjectBytes: number = 256 * 1024;

/** How long an object is decoded without a pause while later events wait for it. */
export const prioritySliceMs: number = 10;

/**
 * Lets I/O run, and resumes before most other work that has yielded, because the events of all namespaces are waiting.
 * Yields twice, because after an I/O callback the first yield can end before the event loop polls again.
 */
export function yieldToIo(clock: Pick<Clock, "after" | "yieldWithPriority">): Promise<void> {
  return (
    clock.yieldWithPriority?.().then(() => clock.yieldWithPriority!()) ??
    new Promise((resolve) => clock.after(0, () => void clock.after(0, resolve)))
  );
}
