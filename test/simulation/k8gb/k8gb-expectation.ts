import type { Tag } from "../fleet/fleet-map.ts";
import type { ApplicationFacts } from "../observation/cluster-facts.ts";
import type { Expectation, ObservedFleet } from "../observation/observed-fleet.ts";
import { k8gbTargets } from "./k8gb-endpoint.ts";
import { mayBeTruncated } from "./k8gb-exceptions.ts";

/** Computes the expected answers of k8gb clusters from k8gb's rules and the externally observable state. */
export class K8gbExpectations {
  readonly #observer: ObservedFleet;

  constructor(observer: ObservedFleet) {
    this.#observer = observer;
  }

  of(tag: Tag, facts: ApplicationFacts): Expectation | undefined {
    const observer = this.#observer;
    const { nowMs } = observer;
    const { localMs, seenMs } = observer.timeLimits(tag);
    const { strategy, own, application } = facts;
    const sinceMs = observer.readySince(tag);
    if (strategy.value === null || sinceMs === undefined) return undefined;
    if (nowMs < Math.max(sinceMs, strategy.sinceMs, facts.tamperedMs) + seenMs) return undefined;

    let isComplete = nowMs >= Math.max(own.sinceMs, facts.healthy.sinceMs) + localMs;
    const peers = new Map<Tag, readonly string[]>();
    for (const peer of observer.fleet.peersOf(tag)) {
      const reach = observer.reach(tag, peer);
      const { published } = observer.sameIn(peer, facts);
      const targets = published.value.filter(isIpv4);
      if (reach.value === "maybe" || nowMs < reach.sinceMs + seenMs) isComplete = false;
      else if (reach.value === "not") continue;
      else if (nowMs < published.sinceMs + seenMs || mayBeTruncated(targets)) isComplete = false;
      else if (targets.length > 0) peers.set(peer, targets);
    }
    // k8gb does not support wildcards: names under one get NXDOMAIN.
    const isWildcard = application.queryName !== application.host;
    const healthy = facts.healthy.value;
    const picked = k8gbTargets({ strategy: strategy.value, tag, healthy, own: own.value, peers });
    const targets = isWildcard ? [] : [...picked.values()].flat().toSorted();
    const usable = new Map<Tag, readonly string[]>();
    if (isComplete && targets.length > 0) {
      for (const [peer, published] of peers) usable.set(peer, published);
      if (own.value.length > 0) usable.set(tag, own.value);
    }
    return { isComplete, usable, answers: [targets], features: [] };
  }
}

function isIpv4(target: string): boolean {
  return !target.includes(":");
}
