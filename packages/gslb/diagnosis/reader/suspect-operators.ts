import { isSameTag } from "../../src/names/geo-tag.ts";
import type { ClusterState } from "../../src/state/cluster-state.ts";
import type { ClusterWatch } from "./cluster-watch.ts";
import { brokenStatus } from "./read-problems.ts";
import type { WatchedFacts } from "./watched-facts.ts";

/**
 * Marks the operators that may have died. A peer cannot reach such an operator, whose state does not report losing that
 * peer in turn, as it would after a network partition. `LeaseMonitor` then finds out whether it runs.
 */
export function suspectOperators(watches: readonly ClusterWatch[]): void {
  const operators = watches.flatMap(({ lease, published: state, failure, liveness }) =>
    state === undefined
      ? []
      : [{ lease, state, isCurrent: failure === undefined && liveness?.alive !== false }],
  );
  for (const { lease, state } of operators)
    lease.setSuspected(
      operators.some(
        (peer) =>
          peer.isCurrent && cannotReach(peer.state, state.geoTag) && !cannotReach(state, peer.state.geoTag),
      ),
    );
}

/**
 * Marks a cluster as stale if its operator seems to have been uninstalled: its decisions remain, its state is gone, and no
 * peer reaches it. After a rollback, the first two hold as well, but its DNS server answers.
 */
export function markUninstalled(cluster: WatchedFacts, all: readonly WatchedFacts[]): WatchedFacts {
  const { name, state, watch } = cluster;
  if (state !== "reachable" || watch?.objects?.configMap !== undefined || !watch?.index.hasIgnoredDecisions)
    return cluster;
  const peers = all.flatMap((each) => (each.state === "reachable" ? (each.published ?? []) : []));
  if (peers.length === 0 || !peers.every((peer) => cannotReach(peer, name))) return cluster;
  const { problem, ...status } = brokenStatus(name, {
    reason: "OperatorDown",
    stateReason: "its operator's state is gone, and no peer reaches it",
    remedy: "Install Meridian again, or remove the cluster from the other clusters' geo tags.",
  });
  return { ...cluster, ...status, problems: [{ ...problem, cluster: name }, ...cluster.problems] };
}

function cannotReach(from: ClusterState, to: string): boolean {
  return from.zones.some(({ peers }) =>
    peers.some(({ geoTag, reachability }) => reachability === "unreachable" && isSameTag(geoTag, to)),
  );
}
