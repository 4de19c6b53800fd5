import type { Clock } from "./clock.ts";

/**
 * A clock for work that no failover depends on. Its `sleep` also waits for the end of a garbage collection, and notices an
 * abort only after that.
 */
export function backgroundClock(clock: Clock): Clock {
  if (clock.garbageCollection === undefined) return clock;
  return {
    now: () => clock.now(),
    monotonicMs: () => clock.monotonicMs(),
    after: (ms, callback) => clock.after(ms, callback),
    async sleep(ms, signal) {
      await clock.sleep(ms, signal);
      const collection = clock.garbageCollection?.();
      if (collection === undefined) return;
      await collection;
      // Input has arrived during the collection's final pause, and other tasks resume now too.
      await clock.sleep(0, signal);
    },
  };
}
