import { ResolutionCost } from "../references/resolution-cost.ts";
import type { Steps } from "../tasks/steps.ts";

/** A namespace resolves one large reference at a time, so it cannot take both slots. */
const slotCount = 2;
/** Up to this cost, a partial result takes about 1 MiB. */
const freeCost = 100_000;
/** The budget covers served hosts, whose failover must not wait for a slot. */
const freeCostPerHost = 500;

/** Limits how many references hold a large partial result at once. The budget can admit a result only when it is complete. */
export class ResolutionSlots {
  #used = 0;

  /** Returns `undefined` if the resolution was abandoned, because it needed a slot and none was free. */
  *run<T>(servedHosts: number, resolve: (cost: ResolutionCost) => Steps<T>): Steps<T | undefined> {
    const cost = new ResolutionCost();
    const steps = resolve(cost);
    for (;;) {
      const step = steps.next();
      if (step.done === true) return step.value;
      yield;
      if (cost.total > freeCost + freeCostPerHost * servedHosts) break;
    }
    if (this.#used === slotCount) return undefined;
    this.#used += 1;
    try {
      return yield* steps;
    } finally {
      this.#used -= 1;
    }
  }
}
