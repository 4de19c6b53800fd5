/**
 * Why clusters answer differently.
 *
 * - `NXDomain`: `geoTag` has no Gslb for the host, and has not learned of it from a peer.
 * - `GslbMissing`: the same, but the name exists there, as a zone apex, through a wildcard or in a plain DNSEndpoint.
 * - `PeersDiffer`: `geoTag` cannot reach `about`, and the other cluster can.
 * - `DrainsDiffer`: `geoTag` does not honour the drain of `about`.
 * - `PoliciesDiffer`: the strategy or its annotations differ.
 * - `DuplicateGeoTag`: two clusters have the geo tag `geoTag`.
 * - `WrongGeoTag`: the DNS server at the address of `about` has the geo tag `geoTag`.
 * - `Unexplained`: none of these applies.
 */
export type DifferenceCause =
  | "NXDomain"
  | "GslbMissing"
  | "PeersDiffer"
  | "DrainsDiffer"
  | "PoliciesDiffer"
  | "DuplicateGeoTag"
  | "WrongGeoTag"
  | "Unexplained";

/** The cause of different answers, as plain JSON. */
export interface Difference {
  /** A later version may publish other causes. */
  readonly cause: DifferenceCause | (string & {});
  /** The geo tags of the clusters that disagree, sorted. */
  readonly clusters: readonly string[];
  /** See `DifferenceCause`. */
  readonly geoTag?: string;
  readonly about?: readonly string[];
  /** The DNS server that reported a duplicate or wrong geo tag, as `address:port`. */
  readonly server?: string;
}

/** A lasting difference between this cluster and a peer, for all hosts of a zone that have it. */
export interface PeerDifference extends Difference {
  readonly peer: string;
  /** Up to 5, sorted. Empty for hosts that only the peer has, because it publishes only their hashes. */
  readonly hosts: readonly string[];
  readonly hostCount: number;
}

/** How many hosts a difference, problem or delay names. */
export const namedHostsMax = 5;

/** Whether the cause lies in a cluster's identity, and not in particular hosts. */
export function isGeoTagConflict({ cause }: Pick<Difference, "cause">): boolean {
  return cause === "DuplicateGeoTag" || cause === "WrongGeoTag";
}

/** The clusters that answer NXDOMAIN, according to these differences. */
export function nxdomainClusters(differences: readonly Difference[]): readonly string[] {
  return differences.flatMap(({ cause, geoTag }) => (cause === "NXDomain" ? [geoTag!] : []));
}
