import type { Boot } from "./boot.ts";
import type { Prng } from "./prng.ts";
import type { TimerQueue } from "./timer-queue.ts";
import type { Trace } from "./trace.ts";

/** The state shared by all parts of a simulation. */
export interface World {
  /** Virtual milliseconds since the start. */
  readonly nowMs: number;
  /** The wall time at the start. */
  readonly startTimeMs: number;
  readonly timers: TimerQueue;
  readonly trace: Trace;
  /** Returns the generator for `purpose`, creating it on first use. */
  random(purpose: string): Prng;
}

/** Calls `callback` after `delayMs`, unless `owner` has ended by then. */
export function scheduleAfter(
  world: World,
  delayMs: number,
  timer: { callback: () => void; owner?: Boot },
): () => void {
  const scheduled = world.timers.schedule(world.nowMs + delayMs, timer.callback, timer.owner);
  return () => world.timers.cancel(scheduled);
}
