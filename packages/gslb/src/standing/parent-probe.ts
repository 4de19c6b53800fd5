import type { Clock } from "@meridian/runtime";
import type { ReportedOutage } from "../protocol/cluster-report.ts";
import type { TaskScope } from "../tasks/task-scope.ts";

const intervalMs = 5_000;
/** One failure may be a lost packet. */
const failuresMin = 2;

/** Queries a parent zone's servers while a peer is lost. Two clusters have no other witness of which one is cut off. */
export class ParentProbe {
  readonly #clock: Pick<Clock, "sleep">;
  readonly #tasks: TaskScope;
  readonly #responds: (signal: AbortSignal) => Promise<boolean>;
  #running: TaskScope | undefined;
  #result: ReportedOutage["parent"];

  constructor(
    clock: Pick<Clock, "sleep">,
    tasks: TaskScope,
    responds: (signal: AbortSignal) => Promise<boolean>,
  ) {
    this.#clock = clock;
    this.#tasks = tasks;
    this.#responds = responds;
  }

  /** `undefined` until there is one, and while the probe is off. */
  get result(): ReportedOutage["parent"] {
    return this.#result;
  }

  setNeeded(isNeeded: boolean): void {
    if (isNeeded === (this.#running !== undefined)) return;
    this.#running?.abort(new Error("no peer is lost"));
    this.#result = undefined;
    this.#running = isNeeded ? this.#tasks.child() : undefined;
    this.#running?.start("query the parent zone", (signal) => this.#run(signal));
  }

  async #run(signal: AbortSignal): Promise<void> {
    for (let failures = 0; ;) {
      await this.#clock.sleep(intervalMs, signal);
      failures = (await this.#responds(signal)) ? 0 : failures + 1;
      signal.throwIfAborted();
      if (failures === 0) this.#result = "reached";
      else if (failures >= failuresMin) this.#result = "lost";
    }
  }
}
