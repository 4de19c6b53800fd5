import { storeKey, types, type GslbObject } from "../fleet/application.ts";
import type { BadObject } from "../fleet/cluster-user.ts";
import type { Tag } from "../fleet/fleet-map.ts";
import type { FleetObserver } from "../observation/fleet-observer.ts";
import type { Invariant, Report } from "./invariant.ts";

/** The time limit from the creation of a bad object to the condition that reports it. */
const reportedMs = 2_000;
const eventPrefix = "/registry/core/events/";

/**
 * Invariant 7: one tenant's invalid object never blocks another's reconcile, and the problem is reported on that
 * object. This checker verifies the reporting. The other checkers verify that reconciling continues.
 */
export class ReportedErrors implements Invariant {
  readonly number = 7;
  readonly #observer: FleetObserver;
  readonly #report: Report;
  #checkCount = 0;

  constructor(observer: FleetObserver, report: Report) {
    this.#observer = observer;
    this.#report = report;
  }

  get checkCount(): number {
    return this.#checkCount;
  }

  check(): void {
    for (const tag of this.#observer.fleet.meridianTags)
      for (const bad of this.#observer.fleet.cluster(tag).user.badObjects()) this.#checkReported(tag, bad);
  }

  finish(): void {
    for (const tag of this.#observer.fleet.meridianTags) {
      const { writeLog, user } = this.#observer.fleet.cluster(tag);
      const events = [...writeLog.at(eventPrefix, writeLog.newest).values()].map(
        (event) =>
          writeLog.decode<{ involvedObject?: { name?: string } } & GslbObject>(event)?.involvedObject?.name,
      );
      for (const bad of user.badObjects()) {
        const exists = writeLog.current(storeKey(types.gslb, bad.name)) !== undefined;
        if (bad.isGslb && exists && !events.includes(bad.name))
          this.#report(`${tag} has no event about ${bad.name} (${bad.about})`);
      }
    }
  }

  #checkReported(tag: Tag, bad: BadObject): void {
    const { nowMs } = this.#observer;
    const { writeLog, user } = this.#observer.fleet.cluster(tag);
    const readySinceMs = this.#observer.readySince(tag);
    const key = storeKey(types.gslb, bad.name);
    const stored = writeLog.object<GslbObject>(key);
    const sinceMs = writeLog.history(key).findLast((event) => event.value === undefined)?.atMs;
    const createdMs = writeLog.history(key).find((event) => event.atMs > (sinceMs ?? -1))?.atMs ?? nowMs;
    if (!bad.isGslb || stored === undefined || readySinceMs === undefined) return;
    if (user.refused.has(bad.name)) this.#report(`${tag} rejected ${bad.name} (${bad.about}), but stored it`);
    if (nowMs < Math.max(createdMs, readySinceMs) + reportedMs) return;
    this.#checkCount++;
    const accepted = stored.status?.conditions?.find(({ type }) => type === "Accepted");
    if (accepted?.status !== "False")
      this.#report(
        `${tag} reports Accepted=${accepted?.status ?? "<unset>"} for ${bad.name} (${bad.about}), ` +
          `${(nowMs - createdMs).toFixed(0)} ms after its creation`,
      );
  }
}
