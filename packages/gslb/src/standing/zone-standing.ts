import { ownField } from "@meridian/kube";
import type { TrafficState } from "../decide/traffic/traffic-state.ts";
import { flappingUntil } from "../peers/flap-damping.ts";
import type { LegacyOutage, ReportedStanding } from "../protocol/cluster-report.ts";
import { reportedOutage, type Outage, type PeerObservation } from "./outages.ts";
import { ownFlappingUntil, recentEvents, type ClusterStanding, type Evidence } from "./verdicts.ts";

/** What a cluster publishes and decides from, for one zone. Times are on its wall clock. */
export interface ZoneStanding {
  readonly report: ReportedStanding;
  /** For Meridian 0.2.0, which delays its own failback when it reads one. */
  readonly legacyOutages: readonly LegacyOutage[];
  /** The flapping clusters, each with when that ends: for a peer that publishes it, on that peer's clock. */
  readonly flappingUntil: Readonly<Record<string, number>>;
  readonly state: Pick<TrafficState, "events" | "returning" | "isolatedSince">;
}

/** The settings for peers that publish no standing. */
export interface LegacySettings {
  /** False without heartbeats, because polls alone do not show how often a peer fails. */
  readonly dampsPeers: boolean;
  /** Their outages are published until the longest local failback delay has passed. */
  readonly longestDelayMs: number;
}

export function zoneStanding(
  standing: ClusterStanding,
  evidence: Evidence,
  { dampsPeers, longestDelayMs }: LegacySettings,
): ZoneStanding {
  const { self, peers, requests, driftMs, now } = evidence;
  const observed = peers.flatMap((peer) => {
    const outage = ownField(evidence.outages, peer.geoTag);
    return outage === undefined ? [] : [{ peer, outage, reported: reportedOutage(outage, peer, evidence) }];
  });
  const judged = observed.flatMap(({ peer, outage, reported }) =>
    reported && !isLegacy(peer) ? [{ outage, reported }] : [],
  );
  const onWallClock = (time: number | undefined): number | undefined => time && time + driftMs;

  const ownEnd = onWallClock(ownFlappingUntil(standing, now));
  const observedEnd = (outage: Outage | undefined): number | undefined =>
    dampsPeers ? onWallClock(outage && flappingUntil(outage.flaps, now)) : undefined;
  const ends = peers.map((peer): [string, number | undefined] => [
    peer.geoTag,
    isLegacy(peer)
      ? observedEnd(ownField(evidence.outages, peer.geoTag))
      : peer.report?.standing?.flappingUntil,
  ]);
  const acknowledgements = Object.entries(standing.verdicts).flatMap(([geoTag, { id, isFinal }]) =>
    isFinal ? [{ geoTag, id }] : [],
  );
  return {
    report: {
      outages: judged.map(({ reported }) => reported),
      acknowledgements,
      requests,
      flappingUntil: ownEnd,
    },
    legacyOutages: observed.flatMap(({ peer, outage: { isReportable, end } }) => {
      const isRelevant =
        isReportable && peer.publishesStanding !== true && (end ?? now) + longestDelayMs > now;
      return isRelevant ? [{ geoTag: peer.geoTag, end: onWallClock(end) }] : [];
    }),
    flappingUntil: definedEntries([[self, ownEnd], ...ends]),
    state: {
      events: recentEvents(standing, now),
      returning: definedEntries(
        judged.map(({ outage, reported }) => [
          reported.geoTag,
          reported.isOngoing || outage.heldUntil !== undefined ? reported.seconds : undefined,
        ]),
      ),
      isolatedSince: definedEntries(
        observed.map(({ peer, outage: { since, end, isolation } }) => [
          peer.geoTag,
          isolation === "long" && end === undefined ? onWallClock(since) : undefined,
        ]),
      ),
    },
  };
}

function isLegacy({ publishesStanding }: PeerObservation): boolean {
  return publishesStanding === false;
}

function definedEntries(entries: readonly (readonly [string, number | undefined])[]): Record<string, number> {
  return Object.fromEntries(entries.flatMap(([key, value]) => (value === undefined ? [] : [[key, value]])));
}
