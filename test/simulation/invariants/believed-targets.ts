import { forTags, peersOf, ownerOf, tags, type Tag } from "../fleet/fleet-map.ts";
import { targetsIn } from "../observation/asking.ts";
import type { ApplicationFacts } from "../observation/cluster-facts.ts";
import type { Reach } from "../observation/observed-fleet.ts";
import type { Tracked } from "../observation/tracked.ts";
import type { World } from "../observation/world.ts";
import type { Invariant, Report } from "./invariant.ts";

interface Belief {
  /** When the peer last published the target while it was reachable. */
  heardMs: number;
  /** The deadline for this cluster to notice that the target is no longer published. */
  noticedMs: number;
}

interface Life {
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
export class BelievedTargets implements Invariant {
  readonly number = 1;
  readonly #world: World;
  readonly #report: Report;
  #judged = 0;
  /** Keyed by target address, which is unique across clusters and applications. */
  readonly #beliefs = forTags(() => new Map<string, Belief>());
  readonly #lives = new Map<Tag, Life>();

  constructor(world: World, report: Report) {
    this.#world = world;
    this.#report = report;
  }

  get judged(): number {
    return this.#judged;
  }

  check(): void {
    for (const tag of tags) {
      this.#followLife(tag);
      this.#checkVouched(tag);
      for (const facts of this.#world.facts(tag).applications) this.#checkAnswer(tag, facts);
    }
  }

  #checkAnswer(tag: Tag, facts: ApplicationFacts): void {
    const { nowMs } = this.#world;
    const { localMs } = this.#world.bounds(tag);
    for (const peer of peersOf(tag)) this.#followPeer(tag, peer, facts);
    // An operator that is not running cannot withdraw targets from its DNS server.
    const member = this.#world.fleet.member(tag);
    const isHelpless =
      this.#world.fleet.clusters.get(tag)?.operatorDiedAtMs !== undefined ||
      (member.kind === "k8gb" && this.#k8gbIsBehind(tag));
    if (facts.answer.value === null || isHelpless || facts.isTamperedUnseen) return;
    if (nowMs < facts.tamperedMs + localMs) return;
    const { host } = facts.application;
    for (const target of targetsIn(facts.answer.value)) {
      this.#judged++;
      const owner = ownerOf(target);
      if (owner === undefined || !facts.application.targets[owner].includes(target)) {
        this.#report(`${tag} answers ${host} with ${target}, which no cluster ever published for it`);
      } else if (owner === tag) {
        this.#checkOwnTarget(tag, facts, target);
      } else this.#checkPeerTarget(tag, facts, target);
    }
  }

  /** A cluster must stop publishing its own targets when its operator's lease expires. */
  #checkVouched(tag: Tag): void {
    const { fleet, nowMs } = this.#world;
    const diedAtMs = fleet.clusters.get(tag)?.operatorDiedAtMs;
    const boundMs = fleet.settings.leaseMs + this.#world.bounds(tag).localMs;
    if (diedAtMs === undefined || nowMs < diedAtMs + boundMs) return;
    for (const { application, publishedHistory } of this.#world.facts(tag).applications) {
      this.#judged++;
      const said = application.targets[tag].filter((target) => publishedHistory.last(target) === Infinity);
      if (said.length > 0)
        this.#report(
          `${tag} publishes ${said.join(" ")} for ${application.host} although its operator has been down since ` +
            `${timeOf(diedAtMs)} (limit ${boundMs} ms)`,
        );
    }
  }

  #checkOwnTarget(tag: Tag, facts: ApplicationFacts, target: string): void {
    const { nowMs } = this.#world;
    const { localMs } = this.#world.bounds(tag);
    const { healthy, addressHistory, application } = facts;
    const healthyMs = healthy.value ? nowMs : healthy.before === true ? healthy.sinceMs : undefined;
    const isKept = this.#world.mayKeepAddresses(tag, facts);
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
    const sinceMs = this.#world.readySince(tag);
    return sinceMs === undefined || this.#world.nowMs < sinceMs + this.#world.bounds(tag).seenMs;
  }

  /** The time after a start by which every peer has answered or timed out. */
  #askedMs(tag: Tag): number {
    return 2 * this.#world.fleet.settings.deadlineMs + this.#world.bounds(tag).localMs;
  }

  #checkPeerTarget(tag: Tag, facts: ApplicationFacts, target: string): void {
    const { nowMs } = this.#world;
    const { host } = facts.application;
    const belief = this.#beliefs[tag].get(target);
    if (belief === undefined) {
      this.#report(`${tag} answers ${host} with ${target}, which ${ownerOf(target)} never published`);
      return;
    }
    if (nowMs <= belief.noticedMs) return;
    const thresholdMs = this.#thresholdMs(tag, facts);
    const startMs = this.#world.readySince(tag) ?? nowMs;
    const wasStored = facts.lastAnswer !== null;
    const standInMs = wasStored && startMs > 0 ? startMs + this.#askedMs(tag) : 0;
    const untilMs = Math.max(belief.noticedMs + thresholdMs, standInMs);
    if (nowMs <= untilMs) return;
    this.#report(
      `${tag} answers ${host} with ${target}, which ${ownerOf(target)} last published while reachable from ${tag} ` +
        `at ${timeOf(belief.heardMs)}; with a threshold of ${thresholdMs} ms it expired at ${timeOf(untilMs)}`,
    );
  }

  /** Records the last time at which each of a peer's targets was published while the peer was reachable. */
  #followPeer(tag: Tag, peer: Tag, facts: ApplicationFacts): void {
    const { nowMs } = this.#world;
    const lostMs = this.#world.lostMs(tag, peer);
    const reach = this.#world.reach(tag, peer);
    const { publishedHistory, application } = this.#world.sameIn(peer, facts);
    for (const target of application.targets[peer]) {
      const last = publishedHistory.last(target);
      if (last === undefined) continue;
      const heardMs = lastHeard(last, reach, nowMs);
      if (heardMs === undefined) continue;
      const belief = this.#beliefs[tag].get(target);
      if (belief === undefined) this.#beliefs[tag].set(target, { heardMs, noticedMs: heardMs + lostMs });
      else if (heardMs > belief.heardMs) {
        belief.heardMs = heardMs;
        belief.noticedMs = Math.max(belief.noticedMs, heardMs + lostMs);
      }
    }
  }

  /** Extends the deadlines that a cluster missed while it was down until after its restart. */
  #followLife(tag: Tag): void {
    const { failedAtMs, clockMovedAtMs } = this.#world.fleet.member(tag);
    const readySinceMs = this.#world.readySince(tag);
    const life = this.#lives.get(tag);
    if (life?.readySinceMs === readySinceMs) return;
    // If the cluster failed again before it became ready, the outage counts from the first failure.
    const wasDown = life !== undefined && life.readySinceMs === undefined;
    const crashedAtMs = wasDown ? life.crashedAtMs : failedAtMs;
    this.#lives.set(tag, { readySinceMs, crashedAtMs });
    if (readySinceMs === undefined) return;
    // Stored timestamps are unreliable after a restart if the wall clock jumped and they were not rewritten.
    const isClockLost = clockMovedAtMs >= crashedAtMs - this.#world.bounds(tag).seenMs;
    for (const belief of this.#beliefs[tag].values()) {
      if (belief.noticedMs <= crashedAtMs && !isClockLost) continue;
      belief.noticedMs = Math.max(belief.noticedMs, readySinceMs + this.#askedMs(tag));
    }
  }

  /** The longest `splitBrainThresholdSeconds` that may still be in effect, in milliseconds. */
  #thresholdMs(tag: Tag, facts: ApplicationFacts): number {
    const { nowMs } = this.#world;
    const { seenMs } = this.#world.bounds(tag);
    const latelyIn = ({ thresholds }: ApplicationFacts, untilNowMs: number): readonly number[] =>
      thresholds
        .filter(({ untilMs }) => untilMs + seenMs >= untilNowMs)
        .map(({ thresholdMs }) => thresholdMs);
    // A cluster without the Gslb uses the thresholds that its peers reported when they were last reachable.
    const isOthers = nowMs < facts.strategy.sinceMs + seenMs || facts.strategy.value === null;
    const others = isOthers ? peersOf(tag) : [];
    const told = others.flatMap((peer) => {
      const reach = this.#world.reach(tag, peer);
      return latelyIn(this.#world.sameIn(peer, facts), reach.value === "not" ? reach.sinceMs : nowMs);
    });
    return Math.max(...latelyIn(facts, nowMs), ...told);
  }
}

/**
 * The last time at which a target that was published until `last` could be observed, judging by the current and
 * previous reachability.
 */
function lastHeard(last: number, reach: Tracked<Reach>, nowMs: number): number | undefined {
  const endMs = reach.value === "not" ? reach.sinceMs : nowMs;
  const startMs = reach.value === "not" ? reach.beforeSinceMs : reach.sinceMs;
  return last < startMs ? undefined : Math.min(last, endMs);
}

function timeOf(ms: number | undefined): string {
  return ms === undefined ? "never" : `${ms.toFixed(0)} ms`;
}
