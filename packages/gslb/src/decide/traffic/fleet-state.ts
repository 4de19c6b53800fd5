import { formatTime } from "@meridian/kube";
import { canonicalName } from "../dns-name.ts";
import type { Deferral } from "../strategy.ts";

/** A request to move traffic away from a cluster. */
export interface Drain {
  readonly geoTag: string;
  /** The affected hosts, in canonical form. Default: all hosts. */
  readonly hosts?: readonly string[] | undefined;
  /** When the drain expires, in wall-clock milliseconds. Default: never. */
  readonly until?: number | undefined;
  /** Where it is stored, such as `ConfigMap k8gb/drain-eu` or `a ConfigMap in cluster us`. */
  readonly source: string;
  /** The geo tag of the cluster that stores it. */
  readonly storedIn?: string | undefined;
  /** The start of its ConfigMap's `reason`, which only the cluster that stores it knows. */
  readonly reason?: string | undefined;
}

/** What this cluster knows about the clusters of a zone, independent of any host's health. */
export interface FleetState {
  readonly drains: readonly Drain[];
  /** The geo tags of peers that are reachable again, but have failed too often to be trusted yet. */
  readonly flapping: readonly string[];
  /**
   * When peers last saw this cluster recover from an outage, in wall-clock milliseconds, or `Infinity` while one still
   * reports it as unreachable. A cluster that was down cannot know this by itself.
   */
  readonly ownOutageEnd?: number | undefined;
}

export const steadyFleet: FleetState = { drains: [], flapping: [] };

/** The unexpired drains that affect a host. */
export function activeDrains({ drains }: FleetState, host: string, now: number): readonly Drain[] {
  return drains.filter(
    ({ hosts, until = Infinity }) => until > now && (hosts?.includes(canonicalName(host)) ?? true),
  );
}

export function drainDeferral({ geoTag, until, source }: Drain): Deferral {
  const end = until === undefined ? "" : ` until ${formatTime(until)}`;
  return { geoTag, rule: "Drained", text: `is drained by ${source}${end}`, until };
}
