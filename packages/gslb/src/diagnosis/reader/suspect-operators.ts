import { isSameTag } from "../../decide/geo-tag.ts";
import type { ClusterState } from "../../fleet/cluster-state.ts";
import type { ClusterWatch } from "./cluster-watch.ts";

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
        (peer) => peer.isCurrent && cannotReach(peer.state, state) && !cannotReach(state, peer.state),
      ),
    );
}

function cannotReach(from: ClusterState, to: ClusterState): boolean {
  return from.zones.some(({ peers }) =>
    peers.some(({ geoTag, reachability }) => reachability === "unreachable" && isSameTag(geoTag, to.geoTag)),
  );
}
