import type { Clock } from "@meridian/runtime";

/** Decoding a larger object takes several milliseconds, so other I/O is handled before the result is processed. */
export const largeObjectBytes: number = 256 * 1024;

/** Takes two timers, because one that is set in an I/O callback can fire before the event loop polls again. */
export function yieldToIo(clock: Pick<Clock, "after">): Promise<void> {
  return new Promise((resolve) => clock.after(0, () => void clock.after(0, resolve)));
}
