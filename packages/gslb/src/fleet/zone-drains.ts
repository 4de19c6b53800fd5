import { parseChoice } from "@meridian/runtime";
import type { Drain } from "../decide/traffic/traffic-state.ts";
import { isInZone } from "../names/dns-name.ts";
import { drainAdmission, type ReportedDrain } from "../protocol/cluster-report.ts";
import type { PeerReport } from "../reports/peer-reports.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";

/** The state of one peer of a zone. */
export interface PeerFacts {
  readonly geoTag: string;
  readonly report: PeerReport | undefined;
  readonly isUp: boolean;
  /** Whether it has authenticated with the peer key. */
  readonly sharesKey: boolean;
  /** Whether its hosts are queried one by one. */
  readonly isPolled: boolean;
}

export interface ZoneFacts {
  readonly zone: string;
  readonly self: string;
  /** The active drains that this cluster stores, for any zone. */
  readonly local: readonly Drain[];
  readonly peers: readonly PeerFacts[];
  /** Wall-clock milliseconds. */
  readonly now: number;
}

export interface ZoneDrains {
  /** The unexpired drains, wherever they are stored. */
  readonly active: readonly Drain[];
  /** Those that belong in this cluster's report. */
  readonly reported: readonly ReportedDrain[];
}

/**
 * Merges this cluster's drains with those that its peers report.
 *
 * A cluster also reports the drains of itself that others store. Peers without the key accept those only from it, and
 * would otherwise disagree about who is drained.
 */
export function zoneDrains(facts: ZoneFacts): ZoneDrains {
  const { self, local, peers } = facts;
  const own = local.flatMap((drain) => withinZone(drain, facts));
  const remote = peers.flatMap((peer) => drainsOfPeer(peer, facts));
  const all: readonly Drain[] = [
    ...own.map((drain) => ({ ...drain, storedIn: self })),
    ...remote.map(({ geoTag, hosts, until, share, isRising, nameServer, from }) => ({
      geoTag,
      hosts,
      until,
      ...omitUndefined({ share, isRising, nameServer }),
      source: `a ConfigMap in cluster ${from}`,
      storedIn: from,
    })),
  ];
  const repeated = remote.filter(({ geoTag }) => geoTag === self).filter(drainAdmission());
  return {
    active: [...new Map(all.map((drain) => [JSON.stringify(drain), drain])).values()],
    reported: [...own, ...repeated],
  };
}

/** A peer's unexpired drains, each with the cluster that stores it. */
function drainsOfPeer({ geoTag, report }: PeerFacts, facts: ZoneFacts): readonly ReportedDrain[] {
  const { self, peers, now } = facts;
  if (typeof report !== "object") return [];
  const geoTags = peers.map((peer) => peer.geoTag);
  const firstHand = [self, ...peers.flatMap((peer) => (peer.isUp && peer.sharesKey ? [peer.geoTag] : []))];
  return report.drains.flatMap((drain) => {
    // A repeated drain may be outdated, so prefer the cluster that stores it.
    const isSecondHand = drain.from !== undefined && parseChoice(drain.from, firstHand) !== undefined;
    if (isSecondHand || (drain.until ?? Infinity) <= now) return [];
    const from = drain.from === undefined ? geoTag : (parseChoice(drain.from, geoTags) ?? drain.from);
    return withinZone({ ...drain, from }, facts);
  });
}

/** Restricts a drain to the zone's clusters and hosts, and spells its geo tag as this cluster does. */
function withinZone<T extends ReportedDrain>(drain: T, { zone, self, peers }: ZoneFacts): readonly T[] {
  const geoTag = parseChoice(drain.geoTag, [self, ...peers.map((peer) => peer.geoTag)]);
  const hosts = drain.hosts?.filter((host) => isInZone(host, zone));
  return geoTag === undefined || hosts?.length === 0 ? [] : [{ ...drain, geoTag, hosts }];
}
