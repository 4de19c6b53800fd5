import { memoizeOnList } from "../src/decide/memoize-on-list.ts";
import type { ZoneDelegation } from "../src/resources/zone-delegation.ts";
import type { ClusterState } from "../src/state/cluster-state.ts";
import type { StoredEntry } from "../src/state/stored-history.ts";
import type { StoredSample } from "../src/state/stored-traffic.ts";
import { incompleteStatusText, outdatedEndpointText } from "../src/text/stored-messages.ts";
import type { Cluster, Problem } from "./fleet-model.ts";
import type { GslbFault, LocalHost } from "./local-hosts.ts";

/** What is known about one cluster. Every part of the model is a pure function of these. */
export interface ClusterFacts extends Pick<
  Cluster,
  "name" | "contexts" | "presumedContext" | "duplicateOf" | "state" | "stateReason" | "detail" | "namespace"
> {
  /** Set if the geo tag is unknown, so that `name` is the context's. */
  readonly isNamedByContext?: boolean;
  readonly published?: ClusterState;
  /** Its recorded changes, or why there are none. Absent if the cluster was not read. */
  readonly history?: readonly StoredEntry[] | string;
  readonly traffic?: readonly StoredSample[];
  /** Whether its API server responds, even if the operator is down. */
  readonly isConnected: boolean;
  /** Whether the Gslbs of all namespaces were read, so that a host that was not found does not exist. */
  readonly isComplete: boolean;
  /** The peers that run k8gb or a version without drains. */
  readonly peersWithoutDrains: readonly string[];
  /** The clusters that it knows to run k8gb or a version without failback requests, which may include itself. */
  readonly withoutFailbacks: readonly string[];
  readonly zoneDelegations: readonly ZoneDelegation[];
  readonly gslbFaults: readonly GslbFault[];
  /** The Gslbs whose hosts are unknown, as `namespace/name` with the reason. */
  readonly gslbsWithoutHosts: () => readonly string[];
  /** Problems with reading the cluster, and with its operator's process. */
  readonly problems: readonly Problem[];
  host(name: string): LocalHost | undefined;
  /** The Gslb that lists the host, but that the operator ignores because of the memory budget, as `namespace/name`. */
  ignoredGslbOf(host: string): string | undefined;
  /** Whether a plain DNSEndpoint has records at the name. */
  hasStaticRecords(name: string): boolean;
  /** Those DNSEndpoints, as `namespace/name`. Takes time in proportion to all their names. */
  staticSources(name: string): readonly string[];
}

/** The clusters of a fleet, and the contexts that could not be matched to one. */
export interface KnownClusters<T extends ClusterFacts = ClusterFacts> {
  readonly clusters: readonly T[];
  readonly unmatched: readonly T[];
}

/** The facts of a cluster from which nothing was read. */
export function unreadCluster(name: string): ClusterFacts {
  return {
    name,
    contexts: [],
    state: "unread",
    stateReason: "no context is known to lead to it, so only its peers' view is shown",
    detail: "none",
    isConnected: false,
    isComplete: false,
    peersWithoutDrains: [],
    withoutFailbacks: [],
    zoneDelegations: [],
    gslbFaults: [],
    gslbsWithoutHosts: () => [],
    problems: [],
    host: () => undefined,
    ignoredGslbOf: () => undefined,
    hasStaticRecords: () => false,
    staticSources: () => [],
  };
}

/** Whether a fault reports that both the status and the DNSEndpoint of its Gslb lack hosts or addresses. */
export function isPartlyStored({ type, message }: GslbFault): boolean {
  return (
    type === "Programmed" && message.includes(incompleteStatusText) && message.includes(outdatedEndpointText)
  );
}

/** The Gslbs with such a fault, as `namespace/name`. */
export function partlyStoredGslbs({ gslbFaults }: ClusterFacts): readonly string[] {
  return memoizeOnList(gslbFaults, ["partly stored"], () =>
    gslbFaults.filter(isPartlyStored).map(({ gslb }) => gslb),
  );
}

/** The items from clusters whose data is current, or all of them if there is none. */
export function freshest<T>(items: readonly T[], clusterOf: (item: T) => ClusterFacts): readonly T[] {
  const current = items.filter((item) => clusterOf(item).state === "reachable");
  return current.length > 0 ? current : items;
}
