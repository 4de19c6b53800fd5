import type { Tag } from "../fleet/fleet-map.ts";
import { thresholdMsOf } from "../fleet/host-policy.ts";
import { AnswerModel, type KnownTargets } from "./answer-model.ts";
import type { ApplicationFacts } from "./cluster-facts.ts";
import type { Expectation, ObservedFleet } from "./observed-fleet.ts";
import { agreementLimitMs } from "./peer-link.ts";

interface Remembered {
  readonly atMs: number;
  readonly known: KnownTargets;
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
  readonly #models = new Map<ApplicationFacts, AnswerModel>();
  readonly #cached = new Map<
    ApplicationFacts,
    { readonly step: number; readonly value: Expectation | undefined }
  >();

  constructor(observer: ObservedFleet) {
    this.#observer = observer;
  }

  /**
   * Returns `undefined` if any answer is acceptable: the cluster is starting, or the Gslb is missing or just changed.
   */
  of(tag: Tag, facts: ApplicationFacts): Expectation | undefined {
    const { steps } = this.#observer.fleet.simulation;
    const cached = this.#cached.get(facts);
    if (cached?.step === steps) return cached.value;
    const value = this.#expect(tag, facts);
    this.#cached.set(facts, { step: steps, value });
    return value;
  }

  #expect(tag: Tag, facts: ApplicationFacts): Expectation | undefined {
    const current = this.#now(tag, facts);
    const before = current === undefined ? this.#stillKnown(tag, facts) : undefined;
    const known = current ?? before?.known;
    if (known === undefined) {
      this.#models.delete(facts);
      return undefined;
    }
    if (facts.answer.value === null && current === undefined) return undefined;
    const model = this.#models.get(facts) ?? new AnswerModel(this.#observer, { tag, facts });
    this.#models.set(facts, model);
    const modelled = model.expect(known);
    // Until it has queried its peers, a restarted cluster serves its stored answer, even if a delay or drain has ended.
    const expectation = before === undefined ? modelled : withAnswersOf(modelled, before.expectation);
    if (expectation.isComplete)
      this.#remembered.set(facts, { atMs: this.#observer.nowMs, known, expectation });
    return expectation;
  }

  #now(tag: Tag, facts: ApplicationFacts): KnownTargets | undefined {
    const { nowMs } = this.#observer;
    const timeLimits = this.#observer.timeLimits(tag);
    const { strategy, own } = facts;
    const readySinceMs = this.#observer.readySince(tag);
    if (strategy.value === null || readySinceMs === undefined) return undefined;
    if (nowMs < facts.tamperedMs + timeLimits.localMs) return undefined;
    // After a start or a change to the Gslb, allow time for the peers to be queried.
    const queriedMs = this.#observer.isPrompt ? agreementLimitMs : timeLimits.seenMs;
    if (nowMs < Math.max(readySinceMs, strategy.sinceMs) + queriedMs) return undefined;

    const known = new Map<Tag, readonly string[]>();
    if (nowMs >= own.sinceMs + timeLimits.localMs && !this.#observer.isOwnUncertain(tag, facts))
      known.set(tag, own.value);
    for (const peer of this.#observer.fleet.peersOf(tag)) {
      const targets = this.#peerTargets(facts, { tag, peer, readySinceMs });
      if (targets !== undefined) known.set(peer, targets);
    }
    return known;
  }

  /** The targets that a cluster must have for a peer, or `undefined` if that is uncertain. */
  #peerTargets(
    facts: ApplicationFacts,
    of: { readonly tag: Tag; readonly peer: Tag; readonly readySinceMs: number },
  ): readonly string[] | undefined {
    const { nowMs } = this.#observer;
    const { tag, peer, readySinceMs } = of;
    const timeLimits = this.#observer.timeLimits(tag);
    const { published } = this.#observer.sameIn(peer, facts);
    const link = this.#observer.link(tag, peer);
    const { reach } = link;
    const thresholdMs = thresholdMsOf(facts.strategy.value);
    switch (reach.value) {
      case "surely": {
        const isTakenBack = link.isTakenBack() && published.sinceMs <= reach.sinceMs;
        const isSeen = nowMs >= link.seenAt(Math.max(reach.sinceMs, published.sinceMs));
        return isTakenBack || isSeen ? published.value : undefined;
      }
      case "not": {
        if (nowMs >= Math.max(reach.sinceMs, readySinceMs) + thresholdMs + this.#observer.lostMs(tag, peer))
          return [];
        if (link.isDeclaredDead(nowMs - thresholdMs)) return [];
        const wasSeen =
          reach.before === "surely" &&
          Math.max(published.sinceMs, reach.beforeSinceMs, facts.strategy.sinceMs, readySinceMs) +
            timeLimits.seenMs <=
            reach.sinceMs;
        const isRetained = wasSeen && this.#isRetainedByAll(facts, { tag, peer });
        return isRetained && nowMs < reach.sinceMs + thresholdMs ? published.value : undefined;
      }
      case "maybe":
        return undefined;
    }
  }

  /** A lost peer's targets are dropped as soon as one reachable cluster that has also lost it has dropped them. */
  #isRetainedByAll(
    facts: ApplicationFacts,
    { tag, peer }: { readonly tag: Tag; readonly peer: Tag },
  ): boolean {
    const observer = this.#observer;
    const { published } = observer.sameIn(peer, facts);
    const lostAtMs = observer.reach(tag, peer).sinceMs;
    const others = observer.fleet.meridianTags.filter((other) => other !== tag && other !== peer);
    return others.every((other) => {
      const { value, sinceMs, before, beforeSinceMs } = observer.reach(other, peer);
      const { strategy } = observer.sameIn(other, facts);
      const { seenMs } = observer.timeLimits(other);
      const steadyMs = Math.max(published.sinceMs, strategy.sinceMs, observer.readySince(other) ?? Infinity);
      if (value === "surely") return Math.max(sinceMs, steadyMs) + 2 * seenMs <= lostAtMs;
      const wasSeen =
        before === "surely" && Math.max(beforeSinceMs, steadyMs) + seenMs <= Math.min(sinceMs, lostAtMs);
      return wasSeen && observer.nowMs < sinceMs + thresholdMsOf(strategy.value);
    });
  }

  /** The last complete expectation, if none of its inputs has changed since. */
  #stillKnown(tag: Tag, facts: ApplicationFacts): Remembered | undefined {
    const known = this.#remembered.get(facts);
    if (known === undefined) return undefined;
    const { nowMs } = this.#observer;
    const isOwnChanged = Math.max(facts.own.sinceMs, facts.strategy.sinceMs, facts.tamperedMs) >= known.atMs;
    const { isDiskBroken, clockMovedAtMs } = this.#observer.fleet.member(tag);
    const isClockLost = clockMovedAtMs >= known.atMs - this.#observer.timeLimits(tag).seenMs;
    if (this.#observer.isOwnUncertain(tag, facts) || isOwnChanged || isDiskBroken || isClockLost)
      return undefined;
    const thresholdMs = thresholdMsOf(facts.strategy.value);
    const isPeerChanged = this.#observer.fleet.peersOf(tag).some((peer) => {
      const reach = this.#observer.reach(tag, peer);
      const { published } = this.#observer.sameIn(peer, facts);
      const isExpiring =
        reach.value === "not" && known.expectation.usable.has(peer) && nowMs >= reach.sinceMs + thresholdMs;
      return Math.max(reach.sinceMs, published.sinceMs) >= known.atMs || isExpiring;
    });
    return isPeerChanged ? undefined : known;
  }
}

function withAnswersOf(expectation: Expectation, { answers }: Expectation): Expectation {
  const distinct = new Map([...expectation.answers, ...answers].map((answer) => [answer.join(), answer]));
  return distinct.size === 1
    ? expectation
    : { ...expectation, answers: [...distinct.values()], features: [] };
}
