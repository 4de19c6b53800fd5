import { defaultTags, parentName, type Tag } from "../fleet/fleet-map.ts";
import { isTogether, type Partition } from "./partitions.ts";
import { primary, type MatrixCase } from "./matrix-cases.ts";

/**
 * A cluster's answer according to k8gb's split-brain documentation, or `undefined` if the case is not covered. That
 * page describes two clusters and whether each reaches the edge DNS server. It does not cover clusters that reach the
 * edge server but not each other.
 */
export function documentedByK8gb(partition: Partition, of: MatrixCase, tag: Tag): readonly Tag[] | undefined {
  const isHealthy = (each: Tag): boolean => each !== primary || of.isPrimaryHealthy;
  const own = isHealthy(tag) ? [tag] : [];
  const reachesEdge = (each: Tag): boolean => isTogether(partition, each, parentName);
  // A cluster that cannot reach the edge returns only its own targets, under every strategy.
  if (!reachesEdge(tag)) return own;
  const healthy = defaultTags.filter(isHealthy);
  if (partition.length === 1)
    return of.strategy.type === "failover" && isHealthy(primary) ? [primary] : healthy;
  if (of.strategy.type !== "failover" || tag === primary) {
    if (of.strategy.type === "failover" && isHealthy(primary)) return own;
    return undefined;
  }
  // The primary cannot reach the edge: the secondary treats it as unreachable.
  return reachesEdge(primary) ? undefined : own;
}
