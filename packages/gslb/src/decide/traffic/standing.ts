import type { HostReport, PublishedStanding } from "../../protocol/host-report.ts";

/**
 * What a cluster's past means for one host. The cluster decides this itself and publishes it, so that all read the same.
 *
 *     phase     becomes   when
 *     (none)    steady    the cluster is healthy for the first time
 *     any       failed    it stops being healthy
 *     failed    waiting   it is healthy again
 *     steady    waiting   it returns from an outage in which another cluster may have taken its traffic
 *     waiting   steady    the delay has passed, a failback is requested, or the fleet uses it anyway
 */
export interface Standing extends PublishedStanding {
  /** Not published. The wait goes on if a standby's deleted Gslb is applied again by this time, in wall-clock milliseconds. */
  readonly reapplyBy?: number | undefined;
  /** Not published. When its slow start began, in wall-clock milliseconds. */
  readonly slowStartAt?: number | undefined;
}

/** What a cluster stores about a host. It outlives the Gslb. */
export interface HostState {
  readonly own: Standing;
  /** The number of the last `ClusterEvent` that `own` reflects. */
  readonly event: number;
  /** When the Gslb was deleted, in wall-clock milliseconds. */
  readonly deletedAt?: number | undefined;
  /** By geo tag, with times on this cluster's clock. */
  readonly peers?: Readonly<Record<string, PeerStanding>> | undefined;
  /** Not stored. This replica has changed the state before, and the leader did not: they see the clusters' health differently. */
  readonly isOverruled?: boolean | undefined;
}

export interface PeerStanding extends Standing {
  /** True if the peer publishes none, and this comes from watching it. Otherwise it is the last one of a lost peer. */
  readonly isObserved?: boolean | undefined;
}

/** A failed cluster that has targets has only just recovered, and its new standing is on its way. */
export function isWaiting({ phase }: Standing): boolean {
  return phase === "waiting" || phase === "failed";
}

/** A deleted Gslb is published as failed, but keeps its stored phase in case no other cluster takes its traffic. */
export function whileDeleted({ deletedAt, own }: HostState, report: HostReport): HostReport {
  if (deletedAt === undefined) return report;
  return { ...report, phase: "failed", since: undefined, isDeleted: own.phase === "steady" };
}

/** Times are published in whole seconds. Rounding up never shortens a delay. */
function thisSecond(now: number): number {
  return Math.ceil(now / 1000) * 1000;
}

export function withPhase<T extends Standing>(standing: T, phase: Standing["phase"], now: number): T {
  return { ...standing, phase, since: phase === "waiting" ? thisSecond(now) : undefined };
}

interface HealthFacts {
  readonly serves: boolean;
  /** `Infinity` if the failback is manual. */
  readonly delayMs: number;
  readonly now: number;
  readonly isOverruled?: boolean | undefined;
}

export function afterHealth<T extends Standing>(
  standing: T,
  { serves, delayMs, now, isOverruled = false }: HealthFacts,
): T {
  const { phase, since = now } = standing;
  if (!serves) return phase === undefined ? standing : withPhase(standing, "failed", now);
  // An overruled replica would start a new wait, and publish it, each time that the last one is undone.
  if (phase === "failed") return isOverruled ? standing : withPhase(standing, "waiting", now);
  if (phase !== "waiting" || since + delayMs <= now) return withPhase(standing, "steady", now);
  // A start in the future means that the clock was set back.
  return { ...standing, since: Math.min(since, thisSecond(now)) };
}
