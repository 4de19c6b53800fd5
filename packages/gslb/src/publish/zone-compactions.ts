import { WorkSlices, type Zone } from "@meridian/dns";
import type { Clock } from "@meridian/runtime";
import { backgroundClock } from "@meridian/runtime/internal";
import type { Steps } from "../tasks/steps.ts";
import type { TaskScope } from "../tasks/task-scope.ts";

/** Releases the unused memory of zones in the background. */
export class ZoneCompactions {
  readonly #clock: Clock;
  readonly #tasks: TaskScope;
  readonly #running = new Map<Zone, Steps>();

  constructor(clock: Clock, tasks: TaskScope) {
    this.#clock = backgroundClock(clock);
    this.#tasks = tasks;
  }

  /** Does nothing unless over half of the zone's memory is unused. */
  start(zone: Zone): void {
    if (this.#running.has(zone)) return;
    const steps = zone.compactInSteps();
    if (steps.next().done === true) return;
    this.#running.set(zone, steps);
    this.#tasks.start("compact a zone", () =>
      new WorkSlices(this.#clock).finish(steps).finally(() => this.#running.delete(zone)),
    );
  }

  /** The remaining steps of all compactions, for a caller that needs their memory. */
  *remaining(): Steps {
    for (const steps of this.#running.values()) while (steps.next().done !== true) yield;
  }
}
