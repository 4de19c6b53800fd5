import { storeKey, types, type GslbCondition, type GslbObject } from "../fleet/application.ts";
import type { BadObject } from "../fleet/cluster-user.ts";
import type { Tag } from "../fleet/fleet-map.ts";
import type { HostPolicy } from "../fleet/host-policy.ts";
import type { ApplicationFacts } from "../observation/cluster-facts.ts";
import type { FleetObserver } from "../observation/fleet-observer.ts";
import type { Invariant, Report } from "./invariant.ts";

/** The time limit from the creation of a bad object to the condition that reports it. */
const reportedMs = 2_000;
const eventPrefix = "/registry/core/events/";

/**
 * Invariant 7: one tenant's invalid object never blocks another's reconcile, and the problem is reported on that
 * object. This checker verifies the reporting, also of invalid annotations and of policies that differ between clusters.
 * The other checkers verify that reconciling continues.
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
    for (const tag of this.#observer.fleet.meridianTags) {
      for (const bad of this.#observer.fleet.cluster(tag).user.badObjects()) this.#checkReported(tag, bad);
      for (const facts of this.#observer.facts(tag).applications) {
        this.#checkInvalidAnnotation(tag, facts);
        this.#checkDifferingPolicies(tag, facts);
      }
    }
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

  #checkInvalidAnnotation(tag: Tag, facts: ApplicationFacts): void {
    const { annotation } = facts.strategy.value?.traffic?.invalid ?? {};
    if (annotation === undefined || !this.#isSteadyFor(tag, facts, reportedMs)) return;
    this.#checkCount++;
    this.#observer.features.add("invalid annotation");
    const accepted = this.#condition(tag, facts, "Accepted");
    if (accepted?.status !== "False" || !accepted.message.includes(annotation))
      this.#report(
        `${tag} does not report the invalid ${annotation} of ${facts.application.name}: ${JSON.stringify(accepted)}`,
      );
  }

  /** Only clusters that share the peer key learn each other's policies. */
  #checkDifferingPolicies(tag: Tag, facts: ApplicationFacts): void {
    const observer = this.#observer;
    const limitMs = 2 * observer.timeLimits(tag).seenMs + reportedMs;
    if (!this.#isSteadyFor(tag, facts, limitMs)) return;
    const differing = this.#observer.fleet.peersOf(tag).find((peer) => {
      const theirs = observer.sameIn(peer, facts);
      const reach = observer.reach(tag, peer);
      const isSeen = reach.value === "surely" && observer.nowMs >= reach.sinceMs + limitMs;
      if (!isSeen || !observer.fleet.sharesKey(tag, peer) || !this.#isSteadyFor(peer, theirs, limitMs))
        return false;
      return sharedPart(facts.strategy.value!) !== sharedPart(theirs.strategy.value!);
    });
    if (differing === undefined) return;
    this.#checkCount++;
    observer.features.add("differing policies");
    const agree = this.#condition(tag, facts, "PoliciesAgree");
    if (agree?.status !== "False" || !agree.message.includes(`peer ${differing} `))
      this.#report(
        `${tag} does not report that ${differing} has another policy for ${facts.application.host}: ${JSON.stringify(agree)}`,
      );
  }

  /** Whether the Gslb has been unchanged, and its operator working, for this long. */
  #isSteadyFor(tag: Tag, { strategy }: ApplicationFacts, durationMs: number): boolean {
    const sinceMs = Math.max(strategy.sinceMs, this.#observer.readySince(tag) ?? Infinity);
    return strategy.value !== null && this.#observer.nowMs >= sinceMs + durationMs;
  }

  #condition(tag: Tag, { application }: ApplicationFacts, type: string): GslbCondition | undefined {
    const { writeLog } = this.#observer.fleet.cluster(tag);
    const stored = writeLog.object<GslbObject>(storeKey(types.gslb, application.name));
    return stored?.status?.conditions?.find((condition) => condition.type === type);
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

/** The settings that must be equal in all clusters for them to give the same answers. */
function sharedPart({
  type,
  primaryGeoTag,
  weight,
  splitBrainThresholdSeconds = 0,
  traffic = {},
}: HostPolicy): string {
  const { order = [primaryGeoTag], failbackDelaySeconds, whenAllDown } = traffic;
  return JSON.stringify([type, order, weight, splitBrainThresholdSeconds, failbackDelaySeconds, whenAllDown]);
}
