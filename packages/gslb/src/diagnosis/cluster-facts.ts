import type { ClusterState } from "../fleet/cluster-state.ts";
import type { ZoneDelegation } from "../resources/zone-delegation.ts";
import type { Cluster, Problem } from "./fleet-model.ts";
import type { GslbFault, LocalHost } from "./local-hosts.ts";

/** What is known about one cluster. Every part of the model is a pure function of these. */
export interface ClusterFacts extends Pick<
  Cluster,
  "name" | "contexts" | "state" | "stateReason" | "detail" | "namespace"
> {
  readonly published?: ClusterState;
  /** Whether its API server responds, even if the operator is down. */
  readonly isConnected: boolean;
  /** Whether the Gslbs of all namespaces were read, so that a host that was not found does not exist. */
  readonly isComplete: boolean;
  /** The peers that run k8gb or a version without drains. */
  readonly peersWithoutDrains: readonly string[];
  readonly zoneDelegations: readonly ZoneDelegation[];
  readonly gslbFaults: readonly GslbFault[];
  /** Problems with reading the cluster, and with its operator's process. */
  readonly problems: readonly Problem[];
  host(name: string): LocalHost | undefined;
}

/** The facts of a cluster from which nothing was read. */
export function unreadCluster(name: string): ClusterFacts {
  return {
    name,
    contexts: [],
    state: "unread",
    stateReason: "no context was given for it, so only its peers' view is shown",
    detail: "none",
    isConnected: false,
    isComplete: false,
    peersWithoutDrains: [],
    zoneDelegations: [],
    gslbFaults: [],
    problems: [],
    host: () => undefined,
  };
}

/** The items from clusters whose data is current, or all of them if there is none. */
export function freshest<T>(items: readonly T[], clusterOf: (item: T) => ClusterFacts): readonly T[] {
  const current = items.filter((item) => clusterOf(item).state === "reachable");
  return current.length > 0 ? current : items;
}
