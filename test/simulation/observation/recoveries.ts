import { forTags, type Tag } from "../fleet/fleet-map.ts";
import type { Certainty } from "./selection.ts";

/** The interval in which an observing cluster last saw another recover. */
interface Recovery {
  /** `-Infinity` if it may never have seen a failure. */
  earliestMs: number;
  /** `Infinity` unless the cluster is certain to be seen as healthy. */
  latestMs: number;
  /** A cluster that has never been healthy has not failed, and is used without a delay. */
  wasHealthy: boolean;
}

/** Recovery times are rounded up to whole seconds. */
const roundingMs = 1_000;
/** Recoveries this close together count as simultaneous. */
const simultaneousMs = 2_000;

/** What one cluster can know about the recoveries of all clusters for one host. The failback delay depends on it. */
export class Recoveries {
  readonly #of = forTags((): Recovery => ({ earliestMs: -Infinity, latestMs: Infinity, wasHealthy: false }));

  /** Records whether the cluster is currently seen as healthy. */
  observe(tag: Tag, healthy: Certainty, nowMs: number): void {
    const recovery = this.#of[tag];
    recovery.latestMs = healthy === "surely" ? Math.min(recovery.latestMs, nowMs + roundingMs) : Infinity;
    if (healthy === "surely") recovery.wasHealthy = true;
    if (healthy === "not" && recovery.wasHealthy) recovery.earliestMs = nowMs;
  }

  /** Whether a healthy cluster is within the delay, while one of its healthy backups has been up for longer. */
  isDelayed(
    tag: Tag,
    of: {
      readonly backups: readonly Tag[];
      readonly delayMs: number;
      /** The time limit for the answer to change once the delay is over. */
      readonly localMs: number;
      readonly nowMs: number;
    },
  ): Certainty {
    const { earliestMs, latestMs } = this.#of[tag];
    const { delayMs, localMs, nowMs } = of;
    const backups = of.backups.map((backup) => this.#of[backup]);
    if (nowMs < earliestMs + delayMs && backups.some((each) => each.latestMs < earliestMs - simultaneousMs))
      return "surely";
    const mayBeSteadier = backups.some((each) => each.earliestMs < latestMs - simultaneousMs);
    return mayBeSteadier && nowMs < latestMs + delayMs + localMs ? "maybe" : "not";
  }
}
