import type { ClusterSource } from "@meridian/gslb";
import type { OpenedClusters } from "./open-clusters.ts";

/** The input of `readFleet` and `FleetReader`. A playground cluster keeps its geo tag while it is down. */
export function clusterSources({ clusters, playground }: OpenedClusters): readonly ClusterSource[] {
  return clusters.map(({ name, client, namespace }) => ({
    name,
    client,
    ...(namespace !== undefined && { namespace }),
    ...(playground !== undefined && { geoTag: name }),
  }));
}
