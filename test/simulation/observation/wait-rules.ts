import type { Tag } from "../fleet/fleet-map.ts";
import { delayMsOf, thresholdMsOf, type HostPolicy } from "../fleet/host-policy.ts";
import type { ApplicationFacts } from "./cluster-facts.ts";
import { arrival, isDrained } from "./drains.ts";
import type { ObservedFleet } from "./observed-fleet.ts";
import type { CertainOutage, Outages } from "./outages.ts";
import { heartbeatLimitMs } from "./peer-link.ts";
import { placeIn, type Certainty } from "./selection.ts";

/** The start of a wait is rounded up to whole seconds. */
const roundingMs = 1_000;

/**
 * Whether a Meridian cluster must be waiting out the failback delay of one host. A wait is a fact of the whole fleet. It
 * is uncertain only if a fault was too short, or overlapped too much with others, to know what the fleet noticed.
 */
export class WaitRules {
  readonly #observer: ObservedFleet;
  readonly #tag: Tag;
  readonly #facts: ApplicationFacts;
  readonly #outages: Outages;
  /** The policy of the current Gslb, or of the deleted one. */
  #policy: HostPolicy | undefined;
  #mayHaveServed = false;
  #mayHaveFailed = false;
  /** The latest time at which a running wait can have started. */
  #mayStartMs = -Infinity;
  #history: "unknown" | "served" | "failed" = "unknown";
  #outage: CertainOutage | undefined;
  /** The earliest start of a wait that is certain. */
  #mustStartMs = -Infinity;
  /** The less preferred clusters that take the traffic meanwhile. A cut does not remove one. */
  #standbys: readonly Tag[] = [];
  /** The last time at which something other than the delay itself may have ended a wait. */
  #mayEndMs = -Infinity;

  constructor(
    observer: ObservedFleet,
    of: { readonly tag: Tag; readonly facts: ApplicationFacts; readonly outages: Outages },
  ) {
    this.#observer = observer;
    this.#tag = of.tag;
    this.#facts = of.facts;
    this.#outages = of.outages;
  }

  get isWaiting(): Certainty {
    const { nowMs, fleet } = this.#observer;
    const { localMs } = this.#observer.timeLimits(this.#tag);
    const delayMs = delayMsOf(this.#policy ?? null);
    if (this.#mustStartMs > this.#mayEndMs && nowMs < this.#mustStartMs + delayMs) return "surely";
    if (this.#mayStartMs === -Infinity) return "not";
    const isClockMoved = fleet.member(this.#tag).clockMovedAtMs > this.#mayStartMs;
    return isClockMoved || nowMs < this.#mayStartMs + delayMs + roundingMs + localMs ? "maybe" : "not";
  }

  update(): void {
    const { value: policy } = this.#facts.strategy;
    if (policy !== null && policy !== this.#policy) {
      if (JSON.stringify(policy) !== JSON.stringify(this.#policy)) this.#forget();
      this.#policy = policy;
    }
    if (this.#policy === undefined) return;
    this.#followPossibleStarts();
    if (delayMsOf(this.#policy) === 0) return;
    this.#followCertainStarts();
    this.#followEnds(this.#policy);
  }

  /** A cluster keeps no history without a delay. One that is added during an outage applies to the recovery. */
  #forget(): void {
    this.#mayHaveServed ||= this.#policy !== undefined;
    this.#history = "unknown";
    this.#mayEndMs = this.#observer.nowMs;
  }

  /** Whether the operator has had time to act on what happened at `atMs`, and to store the result. */
  #hasHandled(atMs: number): boolean {
    const observer = this.#observer;
    const sinceMs = Math.max(atMs, observer.readySince(this.#tag) ?? Infinity);
    return observer.nowMs >= sinceMs + observer.timeLimits(this.#tag).localMs;
  }

  #followPossibleStarts(): void {
    const { own, strategy, standing, published } = this.#facts;
    const isInDoubt = own.value.length === 0 || this.#observer.isOwnUncertain(this.#tag, this.#facts);
    this.#mayHaveFailed ||= this.#mayHaveServed && isInDoubt;
    this.#mayHaveServed ||= own.value.length > 0 || published.value.length > 0 || strategy.value === null;
    if (!isInDoubt && this.#hasHandled(own.sinceMs)) this.#mayHaveFailed = false;
    const { nowMs } = this.#observer;
    if (this.#mayHaveFailed || this.#outages.mayStartWaitMs === nowMs) this.#mayStartMs = nowMs;
    // A wait that has ended needs a new cause.
    else if (
      standing.value.phase === "steady" &&
      this.#hasHandled(Math.max(this.#mayStartMs, standing.sinceMs))
    )
      this.#mayStartMs = -Infinity;
  }

  #followCertainStarts(): void {
    const { own, strategy, published } = this.#facts;
    const isHealthy = own.value.length > 0;
    if (isHealthy && this.#history === "failed") {
      this.#mustStartMs = own.sinceMs;
      this.#history = "served";
    }
    const isSettled =
      this.#hasHandled(Math.max(own.sinceMs, strategy.sinceMs)) &&
      isHealthy === published.value.length > 0 &&
      !this.#observer.isOwnUncertain(this.#tag, this.#facts);
    if (isSettled && isHealthy) this.#history = "served";
    else if (isSettled && this.#history === "served") this.#history = "failed";

    const outage = this.#outages.startsWait;
    if (outage === undefined || outage === this.#outage) return;
    this.#outage = outage;
    const hadServed =
      this.#history === "served" && Math.max(own.sinceMs, strategy.sinceMs) + roundingMs < outage.fromMs;
    const isLong = outage.untilMs >= outage.fromMs + heartbeatLimitMs + thresholdMsOf(strategy.value);
    if (hadServed && isHealthy && isLong) this.#mustStartMs = Math.max(this.#mustStartMs, outage.untilMs);
  }

  #followEnds(policy: HostPolicy): void {
    const observer = this.#observer;
    const { fleet, nowMs } = observer;
    const place = placeIn(policy, this.#tag);
    const able = fleet
      .peersOf(this.#tag)
      .filter((peer) => placeIn(policy, peer) > place && this.#canServe(peer));
    const isLosingOne = this.#standbys.some((peer) => !able.includes(peer)) || this.#history === "failed";
    this.#standbys = able.filter(
      (peer) =>
        observer.reach(this.#tag, peer).value === "surely" || (!isLosingOne && this.#standbys.includes(peer)),
    );
    const mayYield =
      delayMsOf(policy) === Infinity &&
      fleet.peersOf(this.#tag).some((peer) => placeIn(policy, peer) < place);
    const { clockMovedAtMs, isDiskBroken } = fleet.member(this.#tag);
    const mayBeRequested = this.#followFailbacks();
    if (this.#standbys.length === 0 || mayYield || isDiskBroken || mayBeRequested) this.#mayEndMs = nowMs;
    this.#mayEndMs = Math.max(this.#mayEndMs, clockMovedAtMs);
  }

  /** Whether this cluster knows the peer as healthy, and has no reason to avoid it. */
  #canServe(peer: Tag): boolean {
    const observer = this.#observer;
    const { own, published, standing, strategy, application } = observer.sameIn(peer, this.#facts);
    const { isFlapping } = observer.facts(peer);
    const { worksSinceMs, dnsFault, deadAddress } = observer.fleet.member(peer);
    if (worksSinceMs === undefined || (dnsFault ?? deadAddress) !== undefined) return false;
    const sinceMs = Math.max(
      worksSinceMs,
      published.sinceMs,
      standing.sinceMs,
      strategy.sinceMs,
      isFlapping.sinceMs,
    );
    return (
      own.value.length > 0 &&
      published.value.length > 0 &&
      standing.value.phase === "steady" &&
      !isFlapping.value &&
      observer.nowMs >= observer.link(this.#tag, peer).seenAt(sinceMs) &&
      isDrained(observer, { observing: this.#tag, drained: peer, application }) === "not"
    );
  }

  /** Applies the requests that have arrived, and returns whether one is still on its way. */
  #followFailbacks(): boolean {
    const { fleet } = this.#observer;
    const { host } = this.#facts.application;
    let isPending = false;
    for (const { issuer, key, host: named = host } of fleet.failbacks) {
      const [created] = fleet.cluster(issuer).writeLog.history(key);
      if (
        created === undefined ||
        named !== host ||
        (issuer !== this.#tag && !fleet.sharesKey(issuer, this.#tag))
      )
        continue;
      if (!this.#hasHandled(arrival(this.#observer, [...new Set([issuer, this.#tag])], created.atMs)))
        isPending = true;
      else if (created.atMs > this.#mayStartMs + roundingMs) this.#mayStartMs = -Infinity;
    }
    return isPending;
  }
}
