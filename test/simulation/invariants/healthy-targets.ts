import { forTags, peersOf, ownerOf, tags, type Tag } from "../fleet/fleet-map.ts";
import { targetsIn } from "../observation/direct-query.ts";
import type { ApplicationFacts } from "../observation/cluster-facts.ts";
import type { Reach } from "../observation/observed-fleet.ts";
import type { Tracked } from "../observation/tracked.ts";
import type { FleetObserver } from "../observation/fleet-observer.ts";
import type { Invariant, Report } from "./invariant.ts";

interface PeerTarget {
  /** When the peer last published the target while it was reachable. */
  observedMs: number;
  /** The deadline for this cluster to notice that the target is no longer published. */
  noticedMs: number;
}

interface ProcessState {
  readySinceMs: number | undefined;
  crashedAtMs: number;
}

/**
 * Invariant 1: every target in an answer was reported healthy by this cluster, or by a peer view that has not expired.
 * After a start, stored peer targets may be used until each peer has answered or timed out.
 *
 * A k8gb cluster has its own time limits, which apply only once its operator has reconciled after a start. See
 * `k8gb/k8gb-exceptions.ts`.
 */
export class HealthyTargets implements Invariant {
  readonly number = 1;
  readonly #observer: FleetObserver;
  readonly #report: Report;
  #checkCount = 0;
  /** Keyed by target address, which is unique across clusters and applications. */
  readonly #peerTargets = forTags(() => new Map<string, PeerTarget>());
  readonly #processes = new Map<Tag, ProcessState>();

  constructor(observer: FleetObserver, report: Report) {
    this.#observer = observer;
    this.#report = report;
  }

  get checkCount(): number {
    return this.#checkCount;
  }

  check(): void {
    for (const tag of tags) {
      this.#trackRestarts(tag);
      this.#checkLease(tag);
      for (const facts of this.#observer.facts(tag).applications) this.#checkAnswer(tag, facts);
    }
  }

  #checkAnswer(tag: Tag, facts: ApplicationFacts): void {
    const { nowMs } = this.#observer;
    const { localMs } = this.#observer.bounds(tag);
    for (const peer of peersOf(tag)) this.#followPeer(tag, peer, facts);
    // An operator that is not running cannot withdraw targets from its DNS server.
    const member = this.#observer.fleet.member(tag);
    const isOperatorDown =
      this.#observer.fleet.clusters.get(tag)?.operatorDiedAtMs !== undefined ||
      (member.kind === "k8gb" && this.#k8gbIsBehind(tag));
    if (facts.answer.value === null || isOperatorDown || facts.isTamperingPending) return;
    if (nowMs < facts.tamperedMs + localMs) return;
    const { host } = facts.application;
    for (const target of targetsIn(facts.answer.value)) {
      this.#checkCount++;
      const owner = ownerOf(target);
      if (owner === undefined || !facts.application.targets[owner].includes(target)) {
        this.#report(`${tag} answers ${host} with ${target}, which no cluster ever published for it`);
      } else if (owner === tag) {
        this.#checkOwnTarget(tag, facts, target);
      } else this.#checkPeerTarget(tag, facts, target);
    }
  }

  /** A cluster must stop publishing its own targets when its operator's lease expires. */
  #checkLease(tag: Tag): void {
    const { fleet, nowMs } = this.#observer;
    const diedAtMs = fleet.clusters.get(tag)?.operatorDiedAtMs;
    const boundMs = fleet.settings.leaseMs + this.#observer.bounds(tag).localMs;
    if (diedAtMs === undefined || nowMs < diedAtMs + boundMs) return;
    for (const { application, publishedHistory } of this.#observer.facts(tag).applications) {
      this.#checkCount++;
      const published = application.targets[tag].filter(
        (target) => publishedHistory.last(target) === Infinity,
      );
      if (published.length > 0)
        this.#report(
          `${tag} publishes ${published.join(" ")} for ${application.host} although its operator has been down since ` +
            `${timeOf(diedAtMs)} (limit ${boundMs} ms)`,
        );
    }
  }

  #checkOwnTarget(tag: Tag, facts: ApplicationFacts, target: string): void {
    const { nowMs } = this.#observer;
    const { localMs } = this.#observer.bounds(tag);
    const { healthy, addressHistory, application } = facts;
    const healthyMs = healthy.value ? nowMs : healthy.before === true ? healthy.sinceMs : undefined;
    const isKept = this.#observer.mayKeepAddresses(tag, facts);
    const addressMs = isKept ? nowMs : addressHistory.last(target);
    const last =
      healthyMs === undefined || addressMs === undefined ? undefined : Math.min(healthyMs, addressMs);
    if (last !== undefined && nowMs <= last + localMs) return;
    this.#report(
      `${tag} answers ${application.host} with its own ${target}, unhealthy since ${timeOf(last)} (limit ${localMs} ms)`,
    );
  }

  /** After a start, k8gb's CoreDNS serves stored records of any age until the operator has reconciled them. */
  #k8gbIsBehind(tag: Tag): boolean {
    const sinceMs = this.#observer.readySince(tag);
    return sinceMs === undefined || this.#observer.nowMs < sinceMs + this.#observer.bounds(tag).seenMs;
  }

  /** The time after a start by which every peer has answered or timed out. */
  #firstPollMs(tag: Tag): number {
    return 2 * this.#observer.fleet.settings.deadlineMs + this.#observer.bounds(tag).localMs;
  }

  #checkPeerTarget(tag: Tag, facts: ApplicationFacts, target: string): void {
    const { nowMs } = this.#observer;
    const { host } = facts.application;
    const peerTarget = this.#peerTargets[tag].get(target);
    if (peerTarget === undefined) {
      this.#report(`${tag} answers ${host} with ${target}, which ${ownerOf(target)} never published`);
      return;
    }
    if (nowMs <= peerTarget.noticedMs) return;
    const thresholdMs = this.#thresholdMs(tag, facts);
    const startMs = this.#observer.readySince(tag) ?? nowMs;
    const wasStored = facts.lastAnswer !== null;
    const storedUntilMs = wasStored && startMs > 0 ? startMs + this.#firstPollMs(tag) : 0;
    const untilMs = Math.max(peerTarget.noticedMs + thresholdMs, storedUntilMs);
    if (nowMs <= untilMs) return;
    this.#report(
      `${tag} answers ${host} with ${target}, which ${ownerOf(target)} last published while reachable from ${tag} ` +
        `at ${timeOf(peerTarget.observedMs)}; with a threshold of ${thresholdMs} ms it expired at ${timeOf(untilMs)}`,
    );
  }

  /** Records the last time at which each of a peer's targets was published while the peer was reachable. */
  #followPeer(tag: Tag, peer: Tag, facts: ApplicationFacts): void {
    const { nowMs } = this.#observer;
    const lostMs = this.#observer.lostMs(tag, peer);
    const reach = this.#observer.reach(tag, peer);
    const { publishedHistory, application } = this.#observer.sameIn(peer, facts);
    for (const target of application.targets[peer]) {
      const last = publishedHistory.last(target);
      if (last === undefined) continue;
      const observedMs = lastObserved(last, reach, nowMs);
      if (observedMs === undefined) continue;
      const peerTarget = this.#peerTargets[tag].get(target);
      if (peerTarget === undefined)
        this.#peerTargets[tag].set(target, { observedMs, noticedMs: observedMs + lostMs });
      else if (observedMs > peerTarget.observedMs) {
        peerTarget.observedMs = observedMs;
        peerTarget.noticedMs = Math.max(peerTarget.noticedMs, observedMs + lostMs);
      }
    }
  }

  /** Extends the deadlines that a cluster missed while it was down until after its restart. */
  #trackRestarts(tag: Tag): void {
    const { failedAtMs, clockMovedAtMs } = this.#observer.fleet.member(tag);
    const readySinceMs = this.#observer.readySince(tag);
    const current = this.#processes.get(tag);
    if (current?.readySinceMs === readySinceMs) return;
    // If the cluster failed again before it became ready, the outage counts from the first failure.
    const wasDown = current !== undefined && current.readySinceMs === undefined;
    const crashedAtMs = wasDown ? current.crashedAtMs : failedAtMs;
    this.#processes.set(tag, { readySinceMs, crashedAtMs });
    if (readySinceMs === undefined) return;
    // Stored timestamps are unreliable after a restart if the wall clock jumped and they were not rewritten.
    const isClockLost = clockMovedAtMs >= crashedAtMs - this.#observer.bounds(tag).seenMs;
    for (const peerTarget of this.#peerTargets[tag].values()) {
      if (peerTarget.noticedMs <= crashedAtMs && !isClockLost) continue;
      peerTarget.noticedMs = Math.max(peerTarget.noticedMs, readySinceMs + this.#firstPollMs(tag));
    }
  }

  /** The longest `splitBrainThresholdSeconds` that may still be in effect, in milliseconds. */
  #thresholdMs(tag: Tag, facts: ApplicationFacts): number {
    const { nowMs } = this.#observer;
    const { seenMs } = this.#observer.bounds(tag);
    const recentThresholds = ({ thresholds }: ApplicationFacts, untilNowMs: number): readonly number[] =>
      thresholds
        .filter(({ untilMs }) => untilMs + seenMs >= untilNowMs)
        .map(({ thresholdMs }) => thresholdMs);
    // A cluster without the Gslb uses the thresholds that its peers reported when they were last reachable.
    const usesPeerThresholds = nowMs < facts.strategy.sinceMs + seenMs || facts.strategy.value === null;
    const others = usesPeerThresholds ? peersOf(tag) : [];
    const peerThresholds = others.flatMap((peer) => {
      const reach = this.#observer.reach(tag, peer);
      return recentThresholds(
        this.#observer.sameIn(peer, facts),
        reach.value === "not" ? reach.sinceMs : nowMs,
      );
    });
    return Math.max(...recentThresholds(facts, nowMs), ...peerThresholds);
  }
}

/**
 * The last time at which a target that was published until `last` could be observed, judging by the current and
 * previous reachability.
 */
function lastObserved(last: number, reach: Tracked<Reach>, nowMs: number): number | undefined {
  const endMs = reach.value === "not" ? reach.sinceMs : nowMs;
  const startMs = reach.value === "not" ? reach.beforeSinceMs : reach.sinceMs;
  return last < startMs ? undefined : Math.min(last, endMs);
}

function timeOf(ms: number | undefined): string {
  return ms === undefined ? "never" : `${ms.toFixed(0)} ms`;
}
