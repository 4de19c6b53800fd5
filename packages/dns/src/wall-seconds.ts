import type { Clock } from "@meridian/runtime";

/** Returns the wall-clock time in whole seconds since the epoch, as used by signatures, keys and cookies. */
export function wallSeconds(clock: Pick<Clock, "now">): number {
  return Math.floor(clock.now() / 1000);
}
