import { parentName, type Tag } from "../fleet/fleet-map.ts";
import { Damping } from "./damping.ts";
import type { ObservedFleet } from "./observed-fleet.ts";
import { heartbeatLimitMs } from "./peer-link.ts";

/** A shorter cut never starts a failback delay. */
const longCutMs = 30_000;

/** An outage that the fleet is certain to have noticed, and to attribute to the cluster. */
export interface CertainOutage {
  readonly cause: "stop" | "isolation" | "isolation from the parent";
  readonly fromMs: number;
  /** The last time at which the cluster was certain to be lost. */
  untilMs: number;
  readonly witnesses: readonly Tag[];
}

/** Judges one Meridian cluster's outages from the real faults, as the fleet must from the evidence that it exchanges. */
export class Outages {
  readonly damping: Damping = new Damping();
  /** The last time at which an outage may have started a wait. */
  mayStartWaitMs: number = -Infinity;
  /** The last outage that must start a wait, once its witnesses have had time to report it. */
  startsWait: CertainOutage | undefined;

  readonly #observer: ObservedFleet;
  readonly #tag: Tag;
  readonly #peers: readonly Tag[];
  /** For each peer that may have lost the cluster, since when, and whether the cluster may be to blame. */
  readonly #losses = new Map<Tag, { readonly fromMs: number; isBlamed: boolean }>();
  /** The peers that may still report an outage that starts a wait. */
  readonly #reporters = new Set<Tag>();
  #mayBeOutSinceMs = Infinity;
  #isCounted = false;
  #certain: CertainOutage | undefined;
  #unreported: CertainOutage | undefined;

  constructor(observer: ObservedFleet, tag: Tag) {
    this.#observer = observer;
    this.#tag = tag;
    this.#peers = observer.fleet.peersOf(tag).filter((peer) => observer.fleet.clusters.has(peer));
  }

  update(): void {
    const { fleet, nowMs } = this.#observer;
    const losers = fleet.peersOf(this.#tag).filter((peer) => this.#mayHaveLost(peer));
    const { worksSinceMs, dnsFault } = fleet.member(this.#tag);
    const isStopped = (worksSinceMs === undefined || dnsFault !== undefined) && losers.length > 0;
    const isIsolated = losers.length > fleet.tags.length / 2;
    for (const peer of this.#peers) this.#followLoss(peer, { isStopped, isIsolated });
    if (this.#reporters.size > 0) this.mayStartWaitMs = nowMs;

    const mayBeOut = isStopped || isIsolated;
    if (mayBeOut && (this.#mayBeOutSinceMs === Infinity || losers.some((peer) => this.#mayLoseAgain(peer)))) {
      this.damping.addPossibleOutage(nowMs);
      this.#isCounted = true;
    }
    this.#mayBeOutSinceMs = mayBeOut ? Math.min(this.#mayBeOutSinceMs, nowMs) : Infinity;
    if (this.#isCounted && this.#losses.size === 0) {
      this.damping.addReturn(nowMs);
      this.#isCounted = false;
    }
    this.#followCertain();
  }

  #mayHaveLost(peer: Tag): boolean {
    return this.#observer.reach(peer, this.#tag).value !== "surely";
  }

  /** A link that is lossy or has just changed can cause another verdict. */
  #mayLoseAgain(peer: Tag): boolean {
    const { fleet, nowMs } = this.#observer;
    const { value, sinceMs } = this.#observer.reach(peer, this.#tag);
    return (
      (value === "not" && sinceMs === nowMs && this.#mayBeOutSinceMs + heartbeatLimitMs < nowMs) ||
      fleet.paths.between(peer, this.#tag) === "degraded"
    );
  }

  #followLoss(peer: Tag, { isStopped, isIsolated }: { isStopped: boolean; isIsolated: boolean }): void {
    const { fleet, nowMs } = this.#observer;
    if (!this.#mayHaveLost(peer)) {
      if (!this.#losses.has(peer) || nowMs < this.#reportedAtMs(peer)) return;
      this.#losses.delete(peer);
      this.#reporters.delete(peer);
      return;
    }
    const loss = this.#losses.get(peer) ?? { fromMs: nowMs, isBlamed: false };
    this.#losses.set(peer, loss);
    loss.isBlamed ||= isIsolated || fleet.paths.between(this.#tag, parentName) !== "clear";
    // Without heartbeats, the peer notices the end of the cut only at its next poll.
    const lateMs = fleet.hasHeartbeat(peer) ? 0 : this.#observer.timeLimits(peer).seenMs;
    if (isStopped || (loss.isBlamed && nowMs + lateMs >= loss.fromMs + longCutMs)) this.#reporters.add(peer);
  }

  /** When the peer has noticed the cluster's return, and the cluster has read its report. */
  #reportedAtMs(peer: Tag): number {
    const observer = this.#observer;
    const { sinceMs } = observer.reach(peer, this.#tag);
    const back = observer.link(this.#tag, peer);
    return observer.isPrompt
      ? Math.max(observer.link(peer, this.#tag).seenAt(sinceMs), back.seenAt(sinceMs))
      : back.seenAt(observer.link(peer, this.#tag).seenAt(sinceMs));
  }

  #followCertain(): void {
    const { nowMs } = this.#observer;
    const current = this.#certainNow();
    if (current !== undefined && current.fromMs !== this.#certain?.fromMs) this.#certain = current;
    const outage = this.#certain;
    if (outage !== undefined && current?.cause === outage.cause) outage.untilMs = nowMs;
    else if (outage !== undefined && !outage.witnesses.some((peer) => this.#mayHaveLost(peer))) {
      this.#certain = undefined;
      this.#unreported = outage;
      if (
        outage.cause !== "isolation from the parent" &&
        this.#observer.isPrompt &&
        this.#isUndisturbed(outage)
      )
        this.damping.addCertainOutage(outage, this.#reportedAtMs(outage.witnesses[0]!));
    }
    const unreported = this.#unreported;
    if (unreported === undefined || unreported.witnesses.some((peer) => nowMs < this.#reportedAtMs(peer)))
      return;
    this.#unreported = undefined;
    const isLong = unreported.untilMs >= unreported.fromMs + heartbeatLimitMs + longCutMs;
    if (this.#isUndisturbed(unreported) && (unreported.cause === "stop" || isLong))
      this.startsWait = unreported;
  }

  /** A witness that restarts may forget the outage. */
  #isUndisturbed({ witnesses, fromMs }: CertainOutage): boolean {
    return witnesses.every((peer) => (this.#observer.readySince(peer) ?? Infinity) < fromMs);
  }

  #certainNow(): CertainOutage | undefined {
    const observer = this.#observer;
    const { fleet, nowMs } = observer;
    const witnesses = this.#peers.filter((peer) => observer.link(peer, this.#tag).isDeclaredDead());
    if (witnesses.length === 0) return undefined;
    const starts = witnesses.map((peer) => observer.reach(peer, this.#tag).sinceMs);
    const outage = { fromMs: Math.max(...starts), untilMs: nowMs, witnesses };
    const { up, failedAtMs, worksSinceMs = Infinity } = fleet.member(this.#tag);
    if (!up && starts.includes(failedAtMs)) return { ...outage, cause: "stop" };

    const isSteady = (a: Tag, b: Tag): boolean => {
      const { value, sinceMs } = observer.link(a, b).direct;
      return a === b || (value === "surely" && sinceMs + heartbeatLimitMs < outage.fromMs);
    };
    const isCutOff =
      worksSinceMs < outage.fromMs &&
      witnesses.length === fleet.tags.length - 1 &&
      witnesses.every(
        (a) => fleet.paths.between(a, this.#tag) === "cut" && witnesses.every((b) => isSteady(a, b)),
      );
    if (!isCutOff) return undefined;
    if (witnesses.length > 1) return { ...outage, cause: "isolation" };
    const isParentLost =
      fleet.paths.unchangedSinceMs <= outage.fromMs &&
      fleet.paths.between(this.#tag, parentName) === "cut" &&
      fleet.paths.between(witnesses[0]!, parentName) === "clear";
    return isParentLost ? { ...outage, cause: "isolation from the parent" } : undefined;
  }
}
