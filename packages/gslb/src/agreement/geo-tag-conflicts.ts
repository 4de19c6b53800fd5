import type { Difference } from "../decide/difference.ts";
import { isSameTag } from "../names/geo-tag.ts";
import type { ClusterIdentity } from "./digest-records.ts";

/** What the DNS server at a cluster's address says about itself. */
export interface Sighting extends ClusterIdentity {
  /** The geo tag of the cluster that should be at this address. */
  readonly expected: string;
  /** As `address:port`. */
  readonly server: string;
}

/** The conflict that a sighting shows, given this cluster's identity and its other sightings. */
export function geoTagConflict(
  { geoTag, id, expected, server }: Sighting,
  self: ClusterIdentity,
  all: readonly Sighting[],
): Difference | undefined {
  const isPeerAddress = !isSameTag(expected, self.geoTag);
  const isExpected = isSameTag(geoTag, expected);
  // Of two peers with one geo tag, the one at the other's address is reported.
  const known = isExpected ? [self] : [self, ...all];
  const isDuplicate = known.some((other) => other.geoTag === geoTag && other.id !== id);
  // Stale glue of this cluster is a fault of the delegation, which has its own checks.
  if (!isDuplicate && (isExpected || !isPeerAddress)) return undefined;
  return {
    cause: isDuplicate ? "DuplicateGeoTag" : "WrongGeoTag",
    clusters: [...new Set([self.geoTag, expected])].sort(),
    geoTag,
    ...(isPeerAddress && { about: [expected] }),
    server,
  };
}
