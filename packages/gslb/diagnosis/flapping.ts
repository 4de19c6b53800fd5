import type { ClusterFacts } from "./cluster-facts.ts";
import type { HostRow, Problem } from "./fleet-model.ts";

/** The names of the clusters that any current cluster damps, sorted. */
export function flappingClusters(
  clusters: readonly ClusterFacts[],
  rows: readonly Pick<HostRow, "host">[],
): readonly string[] {
  const current = clusters.filter(({ state }) => state === "reachable");
  const peers = current
    .flatMap(({ published }) => published?.zones ?? [])
    .flatMap((zone) => zone.peers)
    .flatMap(({ geoTag, flapping }) => (flapping ? [geoTag] : []));
  // The published state lists only peers, so a cluster's own flapping shows only in its decisions.
  const dampsItself = (cluster: ClusterFacts): boolean =>
    rows.some(({ host }) =>
      cluster
        .host(host)
        ?.record?.deferrals.some(({ rule, geoTag }) => rule === "Flapping" && geoTag === cluster.name),
    );
  return [...new Set([...peers, ...current.filter(dampsItself).map(({ name }) => name)])].sort();
}

export function flappingProblem(cluster: string): Problem {
  return {
    severity: "warning",
    reason: "PeerFlapping",
    cluster,
    message: `${cluster} is flapping, so it gets traffic only if no other cluster is healthy`,
    remedy:
      "Check its operator's restarts and CPU, and the network path to its DNS port. Damping ends by itself once it is stable.",
  };
}
