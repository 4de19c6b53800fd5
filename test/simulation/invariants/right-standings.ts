import type { Tag } from "../fleet/fleet-map.ts";
import { delayMsOf } from "../fleet/host-policy.ts";
import type { ApplicationFacts } from "../observation/cluster-facts.ts";
import type { FleetObserver } from "../observation/fleet-observer.ts";
import { isHealed } from "../observation/healing.ts";
import { placeIn } from "../observation/selection.ts";
import { isWaiting } from "../observation/standing.ts";
import type { Report } from "./invariant.ts";

/** A cluster that is used during its wait stops waiting once it has been healthy for this long, in whole seconds. */
const usedMs = 3_000;

/**
 * The part of invariant 3 that makes the one answer the right one: each cluster publishes the standing that the real
 * faults call for. The expected answers are computed from these standings.
 */
export class RightStandings {
  readonly #observer: FleetObserver;
  readonly #report: Report;

  constructor(observer: FleetObserver, report: Report) {
    this.#observer = observer;
    this.#report = report;
  }

  check(): void {
    const observer = this.#observer;
    for (const tag of observer.fleet.meridianTags) {
      const { localMs } = observer.timeLimits(tag);
      if (observer.nowMs < (observer.readySince(tag) ?? Infinity) + localMs) continue;
      this.#checkFlapping(tag);
      for (const facts of observer.facts(tag).applications) {
        const { own, strategy, tamperedMs } = facts;
        if (own.value.length === 0 || observer.isOwnUncertain(tag, facts)) continue;
        if (observer.nowMs < Math.max(own.sinceMs, strategy.sinceMs, tamperedMs) + localMs) continue;
        if (delayMsOf(strategy.value) > 0) this.#checkWait(tag, facts);
        if (strategy.value?.traffic?.whenAllDown === "last-healthy") this.#checkServed(tag, facts);
      }
    }
  }

  #checkFlapping(tag: Tag): void {
    const observer = this.#observer;
    const expected = observer.outages(tag).damping.isDamped(observer.nowMs);
    const { value } = observer.facts(tag).isFlapping;
    if (expected === "surely") observer.features.add("required damping");
    if (expected === "surely" && !value)
      this.#report(`${tag} is not flapping, although it has returned from its third outage within a minute`);
    if (expected === "not" && value)
      this.#report(
        `${tag} is flapping, although it has not been stopped or isolated by a majority often enough`,
      );
  }

  #checkWait(tag: Tag, facts: ApplicationFacts): void {
    const expected = this.#observer.waitRules(facts).isWaiting;
    const { host } = facts.application;
    if (expected === "surely") this.#observer.features.add("required wait");
    if (!isWaiting(facts.standing.value)) {
      if (expected === "surely")
        this.#report(
          `${tag} does not wait for ${host}, although its failback delay has neither passed nor been ended`,
        );
    } else if (expected === "not")
      this.#report(
        `${tag} waits for ${host}, although nothing has started a failback delay that is still running`,
      );
    else if (this.#isWaitPointless(tag, facts))
      this.#report(`${tag} still waits for ${host}, although traffic would then move a second time`);
  }

  /** Whether the cluster is used anyway, or is a standby whose manual wait would keep it out of its place. */
  #isWaitPointless(tag: Tag, facts: ApplicationFacts): boolean {
    const policy = facts.strategy.value!;
    return this.#picked(tag, facts, usedMs).some(
      (picked) =>
        picked === tag || (delayMsOf(policy) === Infinity && placeIn(policy, picked) < placeIn(policy, tag)),
    );
  }

  #checkServed(tag: Tag, facts: ApplicationFacts): void {
    const observer = this.#observer;
    const picked = this.#picked(tag, facts, 0);
    if (!picked.includes(tag)) return;
    const servedOf = (of: Tag): number => observer.sameIn(of, facts).standing.value.served ?? 0;
    const wrong = observer.fleet.meridianTags.find((other) =>
      picked.includes(other) ? servedOf(other) !== servedOf(tag) : servedOf(other) >= servedOf(tag),
    );
    if (wrong === undefined && servedOf(tag) > 0) return;
    const published = observer.fleet.meridianTags.map((each) => `${each}=${servedOf(each)}`).join(" ");
    this.#report(
      `${facts.application.host} is served by ${picked.join(" ")}, but the last to serve is published as ${published}`,
    );
  }

  /** The clusters that a fleet that has been healed for `forMs` uses, leaving out those that only add an address family. */
  #picked(tag: Tag, facts: ApplicationFacts, forMs: number): readonly Tag[] {
    if (!isHealed(this.#observer, facts, forMs)) return [];
    const { picked = [], isObserved } = this.#observer.expectation(tag, facts) ?? {};
    return isObserved === true ? [] : picked;
  }
}
