import type { Fleet } from "../fleet/fleet.ts";
import type { Tag } from "../fleet/fleet-map.ts";
import { Damping } from "./damping.ts";
import { Intervals } from "./intervals.ts";
import type { Certainty } from "./selection.ts";
import { Tracked } from "./tracked.ts";

/** Whether one cluster's queries to another's DNS server are answered. */
export type Reach = Certainty;

/** The observations that a link depends on. */
export interface LinkedFleet {
  readonly fleet: Fleet;
  readonly nowMs: number;
  readonly isPrompt: boolean;
  timeLimits(tag: Tag): { readonly seenMs: number };
  readySince(tag: Tag): number | undefined;
  hasDiscovered(tag: Tag, peer: Tag): boolean;
  link(tag: Tag, peer: Tag): PeerLink;
}

/** With heartbeats on a clean link, the time limit for dropping a dead peer, and for taking it back. */
export const heartbeatLimitMs = 3_000;
/** With the peer key, NOTIFY and heartbeats, the time limit for clusters to agree. */
export const agreementLimitMs = 5_000;
/** The time limit for a NOTIFY, the serial check and the queries that follow. NOTIFYs are throttled to one per second. */
const notifyMs = 2_500;

/** What one cluster knows about a peer, given the heartbeat, relayed views and announced restarts. */
export class PeerLink {
  /** Whether the peer's DNS server answers the cluster's own queries. */
  readonly direct: Tracked<Reach> = new Tracked<Reach>("not", 0);
  /** Whether the cluster must treat the peer as reachable. */
  readonly reach: Tracked<Reach> = new Tracked<Reach>("not", 0);
  /** Why `reach` is better than `direct`. */
  bridge: "relayed view" | "planned restart" | undefined;
  /** Applies only to a k8gb peer. */
  damping: Damping = new Damping();
  /** The last outage that the heartbeat is certain to have noticed. */
  noticedOutage: { readonly fromMs: number; readonly untilMs: number } | undefined;

  readonly #observer: LinkedFleet;
  readonly #tag: Tag;
  readonly #peer: Tag;
  /** The clusters that can pass the peer's view on. They must share the key with both. */
  readonly #relays: readonly Tag[];
  /** Whether nothing comes back, not even an error. */
  readonly #unresponsive = new Tracked<boolean>(false, 0);
  /** While the peer's changes get through. */
  readonly #current = new Intervals();
  /** While the peer's NOTIFY messages get through too. */
  readonly #notified = new Intervals();
  #startedAtMs: number | undefined;

  constructor(observer: LinkedFleet, tag: Tag, peer: Tag) {
    this.#observer = observer;
    this.#tag = tag;
    this.#peer = peer;
    const { fleet } = observer;
    this.#relays = fleet
      .peersOf(tag)
      .filter((third) => third !== peer && fleet.sharesKey(tag, peer, third) && fleet.hasHeartbeat(third));
  }

  /** Records the state of the direct path, and returns whether it changed. */
  observe(direct: Reach, isUnresponsive: boolean): boolean {
    const { nowMs } = this.#observer;
    const isResponsivenessChanged = this.#unresponsive.set(isUnresponsive, nowMs);
    return this.direct.set(direct, nowMs) || isResponsivenessChanged;
  }

  /** Derives the rest once every link has been observed, and returns whether `reach` changed. */
  update(): boolean {
    const { nowMs, fleet } = this.#observer;
    const { answersSinceMs, worksSinceMs } = fleet.member(this.#tag);
    if (answersSinceMs !== this.#startedAtMs && answersSinceMs === undefined) this.damping = new Damping();
    this.#startedAtMs = answersSinceMs;
    const lostSinceMs = this.#unresponsiveSinceMs(nowMs) ?? Infinity;
    const isChanged = this.reach.set(this.#reachNow(), nowMs);
    if (fleet.hasHeartbeat(this.#tag)) this.#followOutages(isChanged, lostSinceMs);
    const isCurrent =
      worksSinceMs !== undefined && this.reach.value === "surely" && this.bridge !== "planned restart";
    this.#current.set(isCurrent, nowMs);
    this.#notified.set(isCurrent && this.#getsNotify(), nowMs);
    return isChanged;
  }

  /** When the cluster is certain to have seen a change that the peer published, which may lie in the future. */
  seenAt(changedAtMs: number, notifyLimitMs: number = notifyMs): number {
    const { seenMs } = this.#observer.timeLimits(this.#tag);
    const polledMs = this.#current.heldAt(changedAtMs, this.#observer.isPrompt ? agreementLimitMs : seenMs);
    // NOTIFY is certain to work only once both clusters have polled each other.
    const notifiedMs = this.#notified.heldAt(changedAtMs - seenMs, seenMs + notifyLimitMs);
    return Math.min(polledMs, notifiedMs);
  }

  /** Whether the heartbeat must have declared the peer dead by now. */
  isDeclaredDead(atMs: number = this.#observer.nowMs): boolean {
    return this.#unresponsiveSinceMs(atMs) !== undefined;
  }

  /** Whether the peer is back from an outage, and the heartbeat must have led to a new view by now. */
  isTakenBack(): boolean {
    const { nowMs } = this.#observer;
    const { untilMs } = this.noticedOutage ?? {};
    if (this.direct.value !== "surely" || untilMs !== this.reach.sinceMs) return false;
    return nowMs >= untilMs + heartbeatLimitMs && this.#worksSinceMs <= untilMs;
  }

  get #worksSinceMs(): number {
    return this.#observer.readySince(this.#tag) ?? Infinity;
  }

  /** The start of the current outage, if by `atMs` it had outlasted the heartbeat's time limit. */
  #unresponsiveSinceMs(atMs: number): number | undefined {
    const { fleet } = this.#observer;
    const { value, sinceMs, before, beforeSinceMs } = this.reach;
    if (value !== "not" || before !== "surely" || atMs < sinceMs + heartbeatLimitMs) return undefined;
    // The time limit applies once the peer has answered a heartbeat, and a link that was lossy needs more retries.
    const wasProbed = Math.max(beforeSinceMs, this.#worksSinceMs) + heartbeatLimitMs <= sinceMs;
    const wasUnresponsive = this.#unresponsive.value
      ? this.#unresponsive.sinceMs <= sinceMs
      : this.#unresponsive.sinceMs === this.#observer.nowMs && this.#unresponsive.beforeSinceMs <= sinceMs;
    const isClean = !fleet.paths.wasDegraded(this.#tag, this.#peer) && !this.#wasRelayDegraded();
    return fleet.hasHeartbeat(this.#tag) && wasProbed && wasUnresponsive && isClean ? sinceMs : undefined;
  }

  #wasRelayDegraded(): boolean {
    const { paths } = this.#observer.fleet;
    return this.#relays.some(
      (third) => paths.wasDegraded(this.#tag, third) || paths.wasDegraded(third, this.#peer),
    );
  }

  #followOutages(isReachChanged: boolean, lostSinceMs: number): void {
    const { nowMs } = this.#observer;
    if (this.reach.value === "surely") {
      if (!isReachChanged) return;
      const isNoticed = lostSinceMs !== Infinity;
      if (isNoticed) this.noticedOutage = { fromMs: lostSinceMs, untilMs: nowMs };
      const limitMs = isNoticed ? heartbeatLimitMs : this.#observer.timeLimits(this.#tag).seenMs;
      this.damping.addReturn(nowMs + limitMs);
      if (isNoticed) this.damping.addCertainOutage(this.noticedOutage!, nowMs + limitMs);
      return;
    }
    const legs = this.#relays.flatMap((third) => this.#legs(third));
    const isChanged =
      isReachChanged || [this.#unresponsive, ...legs].some(({ sinceMs }) => sinceMs === nowMs);
    if (isChanged && this.#unresponsive.value) this.damping.addPossibleOutage(nowMs);
  }

  #reachNow(): Reach {
    this.bridge = undefined;
    const direct = this.direct.value;
    if (direct === "surely" || !this.#observer.fleet.hasHeartbeat(this.#tag)) return direct;
    const restart = this.#restartWindow();
    const relays = this.#relays.map((third) => this.#relay(third));
    if (restart === "surely") this.bridge = "planned restart";
    else if (relays.includes("surely")) this.bridge = "relayed view";
    else return [direct, restart, ...relays].includes("maybe") ? "maybe" : "not";
    return "surely";
  }

  /** Whether the peer's targets are kept because it has announced a restart. */
  #restartWindow(): Reach {
    const { nowMs, fleet } = this.#observer;
    const there = fleet.clusters.get(this.#peer);
    const restart = there?.plannedRestarts.at(-1);
    // A cluster that only polls announces nothing.
    if (there === undefined || restart === undefined || !fleet.hasHeartbeat(this.#peer)) return "not";
    const { announcedAtMs, stoppedAtMs = nowMs, isOrderly } = restart;
    const { restartWindowMs } = fleet.settings;
    if (nowMs >= stoppedAtMs + restartWindowMs) return "not";
    const { seenMs } = this.#observer.timeLimits(this.#tag);
    const wasHeard =
      this.reach.value === "surely" &&
      this.direct.sinceMs === stoppedAtMs &&
      this.direct.before === "surely" &&
      Math.max(this.direct.beforeSinceMs, this.#worksSinceMs) + seenMs <= announcedAtMs;
    const isStarting =
      this.direct.value === "maybe" &&
      this.reach.value === "surely" &&
      this.direct.beforeSinceMs === stoppedAtMs;
    const isUndisturbed =
      isOrderly &&
      there.failedAtMs === stoppedAtMs &&
      this.#worksSinceMs < announcedAtMs &&
      there.dnsFault === undefined &&
      there.deadAddress === undefined &&
      fleet.paths.between(this.#tag, this.#peer) === "clear";
    return (wasHeard || isStarting) && isUndisturbed && nowMs < announcedAtMs + restartWindowMs
      ? "surely"
      : "maybe";
  }

  #legs(third: Tag): readonly [toThird: Tracked<Reach>, fromThird: Tracked<Reach>] {
    const observer = this.#observer;
    return [observer.link(this.#tag, third).direct, observer.link(third, this.#peer).direct];
  }

  /** Whether a third cluster supplies the peer's view. */
  #relay(third: Tag): Reach {
    const observer = this.#observer;
    const legs = this.#legs(third);
    const [toThird, fromThird] = legs;
    if (toThird.value === "not") return "not";
    if (fromThird.value === "not") {
      // A relay that has just become reachable reports its last contact until it gives up on the peer itself.
      const isUnaware = observer.nowMs < fromThird.sinceMs + heartbeatLimitMs;
      return isUnaware && toThird.sinceMs > fromThird.sinceMs ? "maybe" : "not";
    }
    const sinceMs = Math.max(observer.readySince(third) ?? Infinity, ...legs.map((leg) => leg.sinceMs));
    const isSteady =
      legs.every(({ value }) => value === "surely") &&
      observer.nowMs >= sinceMs + observer.timeLimits(third).seenMs;
    const isCut = observer.fleet.paths.between(this.#tag, this.#peer) === "cut";
    return isSteady && isCut && observer.hasDiscovered(this.#tag, this.#peer) ? "surely" : "maybe";
  }

  #getsNotify(): boolean {
    const { fleet } = this.#observer;
    const back = this.#observer.link(this.#peer, this.#tag).direct;
    const isMeridian = fleet.clusters.has(this.#tag) && fleet.clusters.has(this.#peer);
    const isWorking = this.#observer.readySince(this.#peer) !== undefined;
    return (
      fleet.settings.notify &&
      isMeridian &&
      isWorking &&
      this.direct.value === "surely" &&
      back.value === "surely"
    );
  }
}
