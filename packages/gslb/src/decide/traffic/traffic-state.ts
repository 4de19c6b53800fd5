import { formatTime } from "@meridian/kube";
import { canonicalName } from "../../names/dns-name.ts";
import type { Deferral } from "../decision.ts";

/** A request to move traffic away from a cluster. */
export interface Drain {
  readonly geoTag: string;
  /** The affected hosts, in canonical form. Default: all hosts. */
  readonly hosts?: readonly string[] | undefined;
  /** When the drain expires, in wall-clock milliseconds. Default: never. */
  readonly until?: number | undefined;
  /** During a gradual move: the percentage of its usual traffic that the cluster gets, from 1 to 99. */
  readonly share?: number | undefined;
  /** Set if the share is rising, as after `undrain --over`. */
  readonly isRising?: boolean | undefined;
  /** When the move ends, in wall-clock milliseconds. Known only where the drain is stored. */
  readonly moveEnd?: number | undefined;
  /** Whether the cluster's NS record is to be removed too. Only for a drain of all hosts. */
  readonly nameServer?: boolean | undefined;
  /** Where it is stored, such as `ConfigMap k8gb/drain-eu` or `a ConfigMap in cluster us`. */
  readonly source: string;
  /** The geo tag of the cluster that stores it. */
  readonly storedIn?: string | undefined;
  /** The start of its ConfigMap's `reason`, which only the cluster that stores it knows. */
  readonly reason?: string | undefined;
  /** Who made it, and when in wall-clock milliseconds. Like `reason`, they are known only where it is stored. */
  readonly by?: string | undefined;
  readonly since?: number | undefined;
}

/** Something that concerns all of this cluster's hosts with a failback delay. Each applies it once, by its number. */
export type ClusterEvent = { readonly number: number } & (
  | {
      /** This cluster is back from an outage, because it was not running or was cut off for long. */
      readonly kind: "recovery";
      readonly wasCutOff: boolean;
      readonly outageSeconds: number;
    }
  | {
      /** A request to end the running delays. */
      readonly kind: "failback";
      /** In canonical form. Default: all hosts. */
      readonly hosts?: readonly string[] | undefined;
      /** Later waits began while the requesting cluster was out of reach, so the request was not meant for them. */
      readonly knownUntil?: number | undefined;
    }
);

/** What this cluster knows about the clusters of a zone, independent of any host's health. Times are on its wall clock. */
export interface TrafficState {
  readonly drains: readonly Drain[];
  /** The geo tags of the clusters, this one included, that have failed too often to be trusted yet. */
  readonly flapping: readonly string[];
  /** The peers that publish their standing, unlike k8gb and earlier versions. */
  readonly standingPeers?: readonly string[] | undefined;
  /** The latest events, oldest first. */
  readonly events?: readonly ClusterEvent[] | undefined;
  /** The peers whose outage lasts or is not yet acknowledged, with its length in seconds. */
  readonly returning?: Readonly<Record<string, number>> | undefined;
  /** The peers that a majority has been without for long, with the start of their outage. */
  readonly isolatedSince?: Readonly<Record<string, number>> | undefined;
  /** How many milliseconds each peer's clock is ahead. Default: 0. */
  readonly clockOffsets?: Readonly<Record<string, number>> | undefined;
  /** When a peer that runs 0.2.0 last saw this cluster recover from an outage. Only read right after an upgrade. */
  readonly ownOutageEnd?: number | undefined;
}

export const steadyTraffic: TrafficState = { drains: [], flapping: [] };

/** The unexpired drains that affect a host. */
export function activeDrains({ drains }: TrafficState, host: string, now: number): readonly Drain[] {
  if (drains.length === 0) return drains;
  const name = canonicalName(host);
  return drains.filter(({ hosts, until = Infinity }) => until > now && (hosts?.includes(name) ?? true));
}

/** Each host keeps its drains, to explain its answer. */
const explainedDrainsMax = 16;

/** Reduces many drains to the one per cluster that decides: that with the smallest share, and then the latest end. */
export function effectiveDrains(drains: readonly Drain[]): readonly Drain[] {
  if (drains.length <= explainedDrainsMax) return drains;
  const strongest = new Map<string, Drain>();
  for (const drain of drains) {
    const { geoTag, share = 0, until = Infinity } = drain;
    const { share: knownShare = 0, until: knownUntil = Infinity } = strongest.get(geoTag) ?? drain;
    if (share < knownShare || (share === knownShare && until >= knownUntil)) strongest.set(geoTag, drain);
  }
  return [...strongest.values()];
}

export function drainDeferral({ geoTag, until, source, share, nameServer }: Drain): Deferral {
  const end = until === undefined ? "" : ` until ${formatTime(until)}`;
  return {
    geoTag,
    rule: "Drained",
    text: `is ${share === undefined ? "" : "partly "}drained${nameServer ? ", with its name server," : ""} by ${source}${end}`,
    until,
    ...(share !== undefined && { share }),
  };
}

/** @deprecated Use `TrafficState`. */
export type FleetState = TrafficState;
