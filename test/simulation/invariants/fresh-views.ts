import type { Tag } from "../fleet/fleet-map.ts";
import type { ApplicationFacts } from "../observation/cluster-facts.ts";
import { isDrained } from "../observation/drains.ts";
import type { FleetObserver } from "../observation/fleet-observer.ts";
import type { Invariant, Report } from "./invariant.ts";

/** The interval between checks of the peer views. It is longer once the faults have ended. */
const readEveryMs = 1_000;
const readQuietEveryMs = 5_000;

/**
 * Invariant 4: after a partition heals, views are fresh within one polling interval plus the query timeout. An
 * unreachable peer delays nothing else.
 */
export class FreshViews implements Invariant {
  readonly number = 4;
  readonly #observer: FleetObserver;
  readonly #report: Report;
  #checkCount = 0;
  #readAtMs = 0;

  constructor(observer: FleetObserver, report: Report) {
    this.#observer = observer;
    this.#report = report;
  }

  get checkCount(): number {
    return this.#checkCount;
  }

  check(): void {
    const { nowMs } = this.#observer;
    for (const tag of this.#observer.fleet.tags)
      for (const facts of this.#observer.facts(tag).applications) this.#checkOwn(tag, facts);
    if (nowMs < this.#readAtMs + (this.#observer.fleet.isQuiet ? readQuietEveryMs : readEveryMs)) return;
    this.#readAtMs = nowMs;
    for (const tag of this.#observer.fleet.meridianTags)
      for (const facts of this.#observer.facts(tag).applications) this.#checkViews(tag, facts);
  }

  /** A cluster must publish a local change within `localMs`, regardless of the state of its peers. */
  #checkOwn(tag: Tag, facts: ApplicationFacts): void {
    const { nowMs } = this.#observer;
    const timeLimits = this.#observer.timeLimits(tag);
    const readySinceMs = this.#observer.readySince(tag);
    if (readySinceMs === undefined || facts.answer.value === null) return;
    if (this.#observer.isOwnUncertain(tag, facts)) return;
    const { own, strategy, tamperedMs } = facts;
    if (nowMs < Math.max(own.sinceMs, readySinceMs, strategy.sinceMs, tamperedMs) + timeLimits.localMs)
      return;
    this.#checkCount++;
    const isAnyReady = this.#observer.fleet.member(tag).user.applications.get(facts.application.name)!.ready;
    if (isAnyReady && !facts.healthy.value && strategy.value?.traffic?.minReady)
      this.#observer.features.add("min-ready");
    if (facts.healthy.value && facts.failing.value.length > 0)
      this.#observer.features.add("failed health check");
    if (own.value.length > 0 && this.#isDrainedBesideK8gb(tag, facts))
      this.#observer.features.add("drain with k8gb peers");
    if (own.value.join() === facts.published.value.join()) return;
    this.#report(
      `${tag} publishes ${listed(facts.published.value)} for ${facts.application.host}; since ` +
        `${facts.own.sinceMs.toFixed(0)} ms its healthy targets are ${listed(facts.own.value)} (limit ${timeLimits.localMs} ms)`,
    );
  }

  /** Such a cluster must keep publishing, or k8gb would have an empty answer once the other clusters fail. */
  #isDrainedBesideK8gb(tag: Tag, { application }: ApplicationFacts): boolean {
    const { fleet } = this.#observer;
    if (fleet.k8gbClusters.size === 0 || !fleet.clusters.has(tag)) return false;
    return isDrained(this.#observer, { observing: tag, drained: tag, application }) === "surely";
  }

  #checkViews(tag: Tag, facts: ApplicationFacts): void {
    const { nowMs, fleet } = this.#observer;
    const timeLimits = this.#observer.timeLimits(tag);
    const operator = fleet.cluster(tag).cluster?.operator;
    const readySinceMs = this.#observer.readySince(tag);
    if (operator === undefined || readySinceMs === undefined || facts.strategy.value === null) return;
    const sinceMs = Math.max(readySinceMs, facts.strategy.sinceMs);
    if (nowMs < sinceMs + timeLimits.seenMs) return;
    const { host } = facts.application;
    const peers = operator.explain(host).peers;
    for (const peer of this.#observer.fleet.peersOf(tag)) {
      const reach = this.#observer.reach(tag, peer);
      if (reach.value !== "surely" || nowMs < reach.sinceMs + timeLimits.seenMs) continue;
      this.#checkCount++;
      const views = peers.find(({ geoTag }) => geoTag === peer)?.views ?? [];
      const stale = views.find(({ state }) => state !== "fresh" && state !== "empty");
      const reached = `although that peer has been reachable since ${reach.sinceMs.toFixed(0)} ms`;
      if (stale !== undefined || views.length === 0) {
        this.#report(`${tag} sees ${peer} as ${stale?.state ?? "absent"} for ${host}, ${reached}`);
        continue;
      }
      const { published } = this.#observer.sameIn(peer, facts);
      const seenAtMs = this.#observer.link(tag, peer).seenAt(published.sinceMs);
      if (nowMs < seenAtMs) continue;
      const seen = views.flatMap(({ targets }) => targets).toSorted();
      if (seen.join() === published.value.join()) continue;
      this.#report(
        `${tag} sees ${listed(seen)} as the targets of ${peer} for ${host}, ${reached}; since ` +
          `${published.sinceMs.toFixed(0)} ms the peer publishes ${listed(published.value)} (limit ${(seenAtMs - published.sinceMs).toFixed(0)} ms)`,
      );
    }
  }
}

function listed(targets: readonly string[]): string {
  return targets.length === 0 ? "nothing" : targets.join(" ");
}
