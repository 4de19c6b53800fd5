import type { Tag } from "../fleet/fleet-map.ts";
import type { ApplicationFacts } from "../observation/cluster-facts.ts";
import type { Feature } from "../observation/feature-counts.ts";
import type { FleetObserver } from "../observation/fleet-observer.ts";
import { heartbeatLimitMs } from "../observation/peer-link.ts";
import type { Invariant, Report } from "./invariant.ts";

const readEveryMs = 400;

/** What a cluster must currently think of a peer, and why. */
interface Demand {
  readonly feature: Feature;
  readonly isReachable: boolean;
  readonly because: string;
}

/**
 * Invariant 9: with heartbeats on a clean link, a dead peer is unreachable within 3 s, and back within 3 s of its
 * recovery. A peer stays reachable through one cut link between keyed clusters, and through an announced restart.
 *
 * This checker reads the peer views. The expected answers of invariant 3 use the same time limits.
 */
export class FailureDetection implements Invariant {
  readonly number = 9;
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
    const { nowMs, fleet } = this.#observer;
    if (nowMs < this.#readAtMs + readEveryMs) return;
    this.#readAtMs = nowMs;
    for (const tag of fleet.meridianTags)
      for (const peer of this.#observer.fleet.peersOf(tag)) {
        const demand = this.#demand(tag, peer);
        if (demand === undefined) continue;
        for (const facts of this.#observer.facts(tag).applications)
          this.#checkViews(facts, { tag, peer, demand });
      }
  }

  #demand(tag: Tag, peer: Tag): Demand | undefined {
    const { nowMs } = this.#observer;
    const link = this.#observer.link(tag, peer);
    const { sinceMs } = link.reach;
    const since = `since ${sinceMs.toFixed(0)} ms (limit ${heartbeatLimitMs} ms)`;
    if (link.isDeclaredDead())
      return { feature: "dead peer", isReachable: false, because: `it has been unresponsive ${since}` };
    // Later on, invariant 4 applies.
    const isRecent = nowMs < sinceMs + this.#observer.timeLimits(tag).seenMs;
    if (isRecent && link.isTakenBack())
      return { feature: "recovered peer", isReachable: true, because: `it has been back ${since}` };
    if (isRecent || link.bridge === undefined) return undefined;
    return { feature: link.bridge, isReachable: true, because: `the ${link.bridge} keeps it reachable` };
  }

  #checkViews(
    facts: ApplicationFacts,
    of: { readonly tag: Tag; readonly peer: Tag; readonly demand: Demand },
  ): void {
    const { nowMs, fleet } = this.#observer;
    const { tag, peer, demand } = of;
    const sinceMs = Math.max(this.#observer.readySince(tag) ?? Infinity, facts.strategy.sinceMs);
    if (facts.strategy.value === null || nowMs < sinceMs + this.#observer.timeLimits(tag).seenMs) return;
    this.#checkCount++;
    this.#observer.features.add(demand.feature);
    const { host } = facts.application;
    const { peers } = fleet.cluster(tag).cluster!.operator.explain(host);
    const views = peers.find(({ geoTag }) => geoTag === peer)?.views ?? [];
    const wrong = views.find(({ state }) => (state === "fresh" || state === "empty") !== demand.isReachable);
    if (wrong !== undefined || views.length === 0)
      this.#report(
        `${tag} sees ${peer} as ${wrong?.state ?? "absent"} for ${host}, although ${demand.because}`,
      );
  }
}
