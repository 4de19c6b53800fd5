import { peersOf, type Tag } from "../fleet/fleet-map.ts";
import type { ApplicationFacts } from "./cluster-facts.ts";
import type { Expectation, ObservedFleet } from "./observed-fleet.ts";

interface Remembered {
  readonly atMs: number;
  readonly expectation: Expectation;
}

/**
 * Computes the expected answers of Meridian clusters from the specification, without using any product code.
 *
 * An expectation stays in force across a restart of the cluster if nothing else changes: a restart must never cause a
 * failover.
 */
export class Expectations {
  readonly #observer: ObservedFleet;
  readonly #remembered = new Map<ApplicationFacts, Remembered>();
  readonly #cached = new Map<
    ApplicationFacts,
    { readonly atMs: number; readonly value: Expectation | undefined }
  >();

  constructor(observer: ObservedFleet) {
    this.#observer = observer;
  }

  /**
   * Returns `undefined` if any answer is acceptable: the cluster is starting, or the Gslb is missing or just changed.
   */
  of(tag: Tag, facts: ApplicationFacts): Expectation | undefined {
    const { nowMs } = this.#observer;
    const cached = this.#cached.get(facts);
    if (cached?.atMs === nowMs) return cached.value;
    const value = this.#now(tag, facts) ?? this.#stillKnown(tag, facts);
    if (value?.isComplete === true) this.#remembered.set(facts, { atMs: nowMs, expectation: value });
    this.#cached.set(facts, { atMs: nowMs, value });
    return value;
  }

  #now(tag: Tag, facts: ApplicationFacts): Expectation | undefined {
    const { nowMs } = this.#observer;
    const bounds = this.#observer.bounds(tag);
    const { strategy, own } = facts;
    const readySinceMs = this.#observer.readySince(tag);
    if (strategy.value === null || readySinceMs === undefined) return undefined;
    if (nowMs < facts.tamperedMs + bounds.localMs) return undefined;
    // After a start or a change to the Gslb, allow time for the peers to be queried.
    if (nowMs < Math.max(readySinceMs, strategy.sinceMs) + bounds.seenMs) return undefined;

    const usable = new Map<Tag, readonly string[]>();
    let isComplete = true;
    if (nowMs < own.sinceMs + bounds.localMs || this.#observer.mayKeepAddresses(tag, facts))
      isComplete = false;
    else if (own.value.length > 0) usable.set(tag, own.value);
    for (const peer of peersOf(tag)) {
      const targets = this.#peerTargets(facts, { tag, peer, readySinceMs });
      if (targets === undefined) isComplete = false;
      else if (targets.length > 0) usable.set(peer, targets);
    }
    const { type, primaryGeoTag } = strategy.value;
    const primary = type === "failover" ? usable.get(primaryGeoTag as Tag) : undefined;
    const targets = (primary ?? [...usable.values()].flat()).toSorted();
    return { isComplete, usable, targets };
  }

  /** The targets that a cluster must have for a peer, or `undefined` if that is uncertain. */
  #peerTargets(
    facts: ApplicationFacts,
    of: { readonly tag: Tag; readonly peer: Tag; readonly readySinceMs: number },
  ): readonly string[] | undefined {
    const { nowMs } = this.#observer;
    const { tag, peer, readySinceMs } = of;
    const bounds = this.#observer.bounds(tag);
    const { published } = this.#observer.sameIn(peer, facts);
    const reach = this.#observer.reach(tag, peer);
    const thresholdMs = thresholdOf(facts);
    switch (reach.value) {
      case "surely": {
        const isOld = nowMs >= Math.max(reach.sinceMs, published.sinceMs) + bounds.seenMs;
        return isOld ? published.value : undefined;
      }
      case "not": {
        if (nowMs >= Math.max(reach.sinceMs, readySinceMs) + thresholdMs + this.#observer.lostMs(tag, peer))
          return [];
        const wasSeen =
          reach.before === "surely" &&
          Math.max(published.sinceMs, reach.beforeSinceMs, facts.strategy.sinceMs, readySinceMs) +
            bounds.seenMs <=
            reach.sinceMs;
        return wasSeen && nowMs < reach.sinceMs + thresholdMs ? published.value : undefined;
      }
      case "maybe":
        return undefined;
    }
  }

  /** The last complete expectation, if none of its inputs has changed since. */
  #stillKnown(tag: Tag, facts: ApplicationFacts): Expectation | undefined {
    const known = this.#remembered.get(facts);
    if (known === undefined || facts.answer.value === null) return undefined;
    const { nowMs } = this.#observer;
    const isOwnChanged = Math.max(facts.own.sinceMs, facts.strategy.sinceMs, facts.tamperedMs) >= known.atMs;
    const { isDiskBroken, clockMovedAtMs } = this.#observer.fleet.member(tag);
    const isClockLost = clockMovedAtMs >= known.atMs - this.#observer.bounds(tag).seenMs;
    if (this.#observer.mayKeepAddresses(tag, facts) || isOwnChanged || isDiskBroken || isClockLost)
      return undefined;
    const thresholdMs = thresholdOf(facts);
    const isPeerChanged = peersOf(tag).some((peer) => {
      const reach = this.#observer.reach(tag, peer);
      const { published } = this.#observer.sameIn(peer, facts);
      const isExpiring =
        reach.value === "not" && known.expectation.usable.has(peer) && nowMs >= reach.sinceMs + thresholdMs;
      return Math.max(reach.sinceMs, published.sinceMs) >= known.atMs || isExpiring;
    });
    return isPeerChanged ? undefined : known.expectation;
  }
}

function thresholdOf(facts: ApplicationFacts): number {
  return 1000 * (facts.strategy.value?.splitBrainThresholdSeconds ?? 0);
}
