import type { Clock } from "@meridian/runtime";

/** Decoding a larger object takes several milliseconds, so other I/O is handled before the result is processed. */
export const largeObjectBytes: number = 256 * 1024;

/** Yields twice, because after an I/O callback the first yield can end before the event loop polls again. */
export function yieldToIo(clock: Pick<Clock, "after">): Promise<void> {
  return new Promise((resolve) => clock.after(0, () => void clock.after(0, resolve)));
}
