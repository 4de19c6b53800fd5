// The `performance` global is behind a getter that costs more than reading the clock.
import { performance } from "node:perf_hooks";
import type { Clock } from "../clock.ts";

/** Node's longest timer delay. Longer waits chain several timers. */
const timerMsMax = 2 ** 31 - 1;

/** `performance.now()` starts at zero in each thread, but threads that share memory need a common time base. */
const threadStartMs = Number(process.hrtime.bigint()) / 1e6 - performance.now();

/** The system clock. Its monotonic time is the same in all threads. */
export const nodeClock: Clock = {
  now: () => Date.now(),
  monotonicMs: () => threadStartMs + performance.now(),

  async sleep(ms, signal) {
    signal?.throwIfAborted();
    return new Promise<void>((resolve, reject) => {
      const onAbort = (): void => {
        cancel();
        reject(signal?.reason);
      };
      const cancel = after(ms, () => {
        signal?.removeEventListener("abort", onAbort);
        resolve();
      });
      signal?.addEventListener("abort", onAbort, { once: true });
    });
  },

  after,
};

/** Node's timers count whole milliseconds on their own clock and may fire slightly early, so this re-arms them. */
function after(ms: number, callback: () => void): () => void {
  if (ms === Infinity) return () => {};
  const dueMs = performance.now() + (ms > 0 ? ms : 0);
  let timer: ReturnType<typeof setTimeout>;
  const arm = (): void => {
    // Node prints a warning for a negative delay, which a pause of the thread can cause.
    const remainingMs = Math.max(0, Math.ceil(dueMs - performance.now()));
    timer = setTimeout(
      () => (performance.now() < dueMs ? arm() : callback()),
      Math.min(remainingMs, timerMsMax),
    );
  };
  arm();
  return () => clearTimeout(timer);
}
