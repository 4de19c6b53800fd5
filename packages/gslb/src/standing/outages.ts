import { ownField } from "@meridian/kube";
import { isSameTag } from "../names/geo-tag.ts";
import { afterOutage, afterRecovery, noFlaps, type FlapState } from "../peers/flap-damping.ts";
import type { ClusterReport, ReportedOutage } from "../protocol/cluster-report.ts";

/** This cluster's record of a peer's latest outage. It is evidence for that peer: see verdicts.ts. */
export interface Outage {
  /** The second in which it began. It increases even if the clock is set back. */
  readonly id: number;
  readonly since: number;
  readonly end?: number | undefined;
  /** False if it counts only once it is long. See `PeerObservation.isOutageReportable`. */
  readonly isReportable: boolean;
  readonly isLong: boolean;
  /** Since when a majority has been without the peer. */
  readonly isolatedSince?: number | undefined;
  readonly isolation?: ReportedOutage["isolation"];
  readonly parent?: ReportedOutage["parent"];
  /** Until when this cluster does not fail back to the peer, which has returned. */
  readonly heldUntil?: number | undefined;
  /** The peer's outages as seen from here. They count only if it publishes no standing. */
  readonly flaps: FlapState;
}

/** By the peer's geo tag. */
export type Outages = Readonly<Record<string, Outage>>;

/** What this cluster currently knows of a peer. */
export interface PeerObservation {
  readonly geoTag: string;
  readonly reachability: "reachable" | "unreachable" | "unknown";
  /** When it was last known to respond: now, while it answers every heartbeat. */
  readonly respondedAt: number;
  /**
   * Whether a short outage that begins now is worth reporting. It is not before the first contact, since clusters may be
   * starting together, nor while either cluster is damped as long as it can be, which limits the writes that it causes.
   */
  readonly isOutageReportable: boolean;
  /** Its last report. Absent if it has none, or that is not known yet. */
  readonly report: ClusterReport | undefined;
  /** False for k8gb and earlier versions. Absent until it has responded. */
  readonly publishesStanding: boolean | undefined;
}

export interface FleetObservation {
  readonly self: string;
  readonly peers: readonly PeerObservation[];
  /** Whether the parent zone's servers respond. Absent unless they have been queried during the current outages. */
  readonly parent: ReportedOutage["parent"];
  /** How long an outage must be seen to last for the cut behind it to be certain to have lasted 30 s. */
  readonly longMs: number;
  readonly now: number;
}

/** Replicas notice an outage at slightly different times, so IDs that are this close name the same one. */
export const idTolerance = 2;
/** How long a returning peer may take to acknowledge its outage. */
const holdMs = 3_000;
/** A polled peer's hosts are read separately from its acknowledgement, and may arrive a little later. */
const afterAcknowledgementMs = 300;
/** An outage is reported for this long after its end, so that each replica of the peer reads it. */
const reportedMs = { acknowledged: 10_000, unacknowledged: 300_000 };

export function nextOutages(before: Outages, seen: FleetObservation): Outages {
  const outages: Record<string, Outage> = {};
  for (const peer of seen.peers) {
    const outage = nextOutage(before, peer, seen);
    if (outage !== undefined) outages[peer.geoTag] = outage;
  }
  return outages;
}

/** Whether an outage is evidence of anything. */
export function isSignificant({ isReportable, isLong }: Outage): boolean {
  return isReportable || isLong;
}

/** An outage as it is published, or `undefined` if it is not. Its length is published only in steps until it has ended. */
export function reportedOutage(
  outage: Outage,
  peer: PeerObservation,
  seen: FleetObservation,
): ReportedOutage | undefined {
  const { id, since, end, isLong, isolation, parent } = outage;
  const keptMs = isAcknowledged(outage, peer, seen) ? reportedMs.acknowledged : reportedMs.unacknowledged;
  if (!isSignificant(outage) || seen.now > (end ?? Infinity) + keptMs) return undefined;
  const seconds = Math.floor((end === undefined ? Number(isLong) * seen.longMs : end - since) / 1000);
  return {
    geoTag: peer.geoTag,
    id,
    isOngoing: end === undefined,
    isLong,
    seconds,
    isolation,
    parent: isLong ? parent : undefined,
  };
}

/** Continues a stored outage after a restart. The time in which this cluster was not running does not count. */
export function resumedOutage(outage: Outage, now: number): Outage {
  if (outage.end !== undefined) return { ...outage, end: Math.min(outage.end, now), heldUntil: undefined };
  return { ...outage, since: outage.isLong ? Math.min(outage.since, now) : now, isolatedSince: undefined };
}

/** Gives a follower's outage the stored ID. Adopts the stored record if its own would not be reported. */
export function alignedOutage(own: Outage, stored: Outage): Outage {
  const { id } = stored;
  if (own.end !== undefined || stored.end !== undefined)
    return Math.abs(id - own.id) <= idTolerance ? { ...own, id } : own;
  // A replica that started during the outage, without its record, has never seen the peer and would not report it.
  return isSignificant(own) ? { ...own, id } : resumedOutage(stored, own.since);
}

function nextOutage(outages: Outages, peer: PeerObservation, seen: FleetObservation): Outage | undefined {
  const before = ownField(outages, peer.geoTag);
  const { now } = seen;
  const isOngoing = before !== undefined && before.end === undefined;
  if (peer.reachability === "unreachable")
    return whileLost(isOngoing ? before : begun(before, peer, seen), peer, { ...seen, outages });
  if (before === undefined || peer.reachability === "unknown") return before;
  if (isOngoing) {
    if (!isSignificant(before)) return undefined;
    const flaps = afterRecovery(before.flaps, now);
    return { ...before, end: now, isolatedSince: undefined, heldUntil: now + holdMs, flaps };
  }
  const { heldUntil } = before;
  if (heldUntil === undefined) return before;
  if (heldUntil <= now) return { ...before, heldUntil: undefined };
  if (!isAcknowledged(before, peer, seen)) return before;
  return { ...before, heldUntil: Math.min(heldUntil, now + afterAcknowledgementMs) };
}

function begun(previous: Outage | undefined, peer: PeerObservation, seen: FleetObservation): Outage {
  const { now } = seen;
  const { isOutageReportable: isReportable } = peer;
  const lastId = Math.max(previous?.id ?? 0, acknowledgedId(peer, seen));
  const id = Math.max(Math.floor(now / 1000), lastId + idTolerance + 1);
  const flaps = previous?.flaps ?? noFlaps;
  return {
    id,
    since: now,
    isReportable,
    isLong: false,
    flaps: isReportable ? afterOutage(flaps, now) : flaps,
  };
}

function whileLost(
  outage: Outage,
  { geoTag }: PeerObservation,
  seen: FleetObservation & { readonly outages: Outages },
): Outage {
  const { now, longMs, peers, outages } = seen;
  const isMajorityWith = (others: readonly PeerObservation[]): boolean =>
    2 * (others.length + 1) > peers.length + 1;
  const witnesses = peers.filter((peer) => hasLost(peer, geoTag));
  const isolatedSince = isMajorityWith(witnesses) ? (outage.isolatedSince ?? now) : undefined;
  // A cluster that is itself cut off loses its peers one by one, and regains them before it has read their new reports.
  const withCurrentReport = witnesses.filter(
    (peer) => peer.respondedAt >= outage.since && !isReturning(ownField(outages, peer.geoTag)),
  );
  let { isolation } = outage;
  if (isMajorityWith(withCurrentReport)) isolation ??= "short";
  if (isolatedSince !== undefined && now - isolatedSince >= longMs) isolation = "long";
  return {
    ...outage,
    isLong: outage.isLong || now - outage.since >= longMs,
    isolatedSince,
    isolation,
    // The parent may respond again just before the peer does.
    parent: outage.parent === "lost" ? "lost" : (seen.parent ?? outage.parent),
  };
}

/** Whether a reachable peer reports an ongoing outage of a cluster. */
function hasLost({ reachability, report }: PeerObservation, geoTag: string): boolean {
  const outages = report?.standing?.outages ?? [];
  return (
    reachability === "reachable" && outages.some((each) => each.isOngoing && isSameTag(each.geoTag, geoTag))
  );
}

/** Whether a reachable peer has yet to acknowledge this outage, so that its report may be an older one. */
function isReturning(outage: Outage | undefined): boolean {
  return outage !== undefined && (outage.end === undefined || outage.heldUntil !== undefined);
}

function isAcknowledged({ id }: Outage, peer: PeerObservation, seen: FleetObservation): boolean {
  return acknowledgedId(peer, seen) >= id - idTolerance;
}

function acknowledgedId({ report }: PeerObservation, { self }: FleetObservation): number {
  return report?.standing?.acknowledgements.find(({ geoTag }) => isSameTag(geoTag, self))?.id ?? 0;
}
