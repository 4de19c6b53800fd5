import type { Clock } from "@meridian/runtime";
import { KeyTimers } from "../../tasks/key-timers.ts";
import type { CacheDemand, ServedGslb } from "./allocate-cache.ts";
import { withPlannedHosts } from "./cache-cost.ts";

/** After this long only the stored status counts. The leader may have omitted the Gslb, and replicas must not differ for good. */
const statusWaitMs = 300_000;

/**
 * The Gslbs that are answered although their stored status lists no hosts yet. They count as served, because after a bulk
 * change their statuses take minutes, during which other objects would displace them or wait for their room.
 */
export class PlannedHosts {
  /** `undefined` after `statusWaitMs`. */
  readonly #served = new Map<string, ServedGslb | undefined>();
  readonly #timers: KeyTimers;

  constructor(clock: Pick<Clock, "after">, onExpired: (key: string) => void) {
    this.#timers = new KeyTimers(clock, (key) => {
      if (!this.#served.has(key)) return;
      this.#served.set(key, undefined);
      onExpired(key);
    });
  }

  /** @param served `undefined` if the plan has no hosts */
  set(key: string, served: ServedGslb | undefined): void {
    if (served === undefined) return this.delete(key);
    if (!this.#served.has(key)) this.#timers.set(key, statusWaitMs);
    else if (this.#served.get(key) === undefined) return;
    this.#served.set(key, served);
  }

  delete(key: string): void {
    if (this.#served.delete(key)) this.#timers.set(key, undefined);
  }

  /** Adds the planned hosts to the demand of a stored object. */
  addTo(stored: CacheDemand): CacheDemand {
    if (stored.served !== undefined) this.delete(stored.key);
    const served = this.#served.get(stored.key);
    return served === undefined ? stored : withPlannedHosts(stored, served);
  }

  stop(): void {
    this.#timers.stop();
  }
}
