import type { Clock } from "@meridian/runtime";

/** How often `read` must be called. */
export const tickMs = 500;
/** A longer gap between readings is a pause of the process. Peers need about as long to give up on it. */
const pauseMs = 1_500;
/** A larger change is a jump of the wall clock, and not rounding or slewing. */
const jumpMs = 1_000;

export interface ProcessTime {
  /** The wall-clock time at startup plus the monotonic time since, so that durations ignore jumps of the wall clock. */
  readonly now: number;
  /** How far the wall clock is ahead of `now`. */
  readonly driftMs: number;
  /** When the process started, or resumed from its last pause. */
  readonly runningSince: number;
}

export class ProcessClock {
  readonly #clock: Pick<Clock, "now" | "monotonicMs">;
  readonly #originMs: number;
  #last: ProcessTime;

  constructor(clock: Pick<Clock, "now" | "monotonicMs">) {
    const now = Math.round(clock.now());
    this.#clock = clock;
    this.#originMs = now - clock.monotonicMs();
    this.#last = { now, driftMs: 0, runningSince: now };
  }

  read(): ProcessTime {
    const last = this.#last;
    const now = Math.round(this.#originMs + this.#clock.monotonicMs());
    const driftMs = Math.round(this.#clock.now() - now);
    return (this.#last = {
      now,
      driftMs: Math.abs(driftMs - last.driftMs) > jumpMs ? driftMs : last.driftMs,
      runningSince: now - last.now > pauseMs ? now : last.runningSince,
    });
  }
}
