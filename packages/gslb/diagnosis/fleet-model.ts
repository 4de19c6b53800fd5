import type { Difference } from "../src/decide/difference.ts";
import type { ExplainedService, Explanation } from "../src/decide/explanation.ts";
import type { Reason } from "../src/decide/decision.ts";
import type { FamilyTargets } from "../src/names/address-family.ts";

// Everything here is plain JSON, and times are ISO 8601. Text comes from API objects: escape it before showing it.

/**
 * How far a cluster's data can be trusted.
 *
 * - `reachable`: it is current.
 * - `stale`: it is the last known, because a watch is broken or the operator is down.
 * - `failed`: nothing could be read.
 * - `connecting`: the first read is still under way.
 * - `unread`: no context is known to lead to the cluster. Only its peers mention it.
 */
export type ReadState = "reachable" | "stale" | "failed" | "connecting" | "unread";

/** The clusters of a fleet, and what is wrong with them. */
export interface Fleet {
  /** One sentence, such as "2 of 3 clusters serve 4 hosts; eu is drained; no problems." */
  readonly summary: string;
  /** Sorted by name. */
  readonly clusters: readonly Cluster[];
  /**
   * Contexts whose geo tag is unknown, because they cannot be read or no operator has run there. Each may lead to one of
   * `clusters`, so it does not count as another. Absent if there are none.
   */
  readonly unmatchedContexts?: readonly Pick<Cluster, "name" | "state" | "stateReason">[];
  readonly links: readonly Link[];
  readonly drains: readonly FleetDrain[];
  /** The running failback delays. Absent if there are none. */
  readonly delays?: readonly FleetDelay[];
  /** The hosts that stopped being served in the last 24 hours and have not returned, newest first. Absent if there are none. */
  readonly removed?: readonly RemovedHosts[];
  /** Errors first. A problem that many hosts have appears once. */
  readonly problems: readonly Problem[];
  readonly hosts: Readonly<Record<HostState | "total", number>>;
}

/** Hosts that stopped being served together. */
export interface RemovedHosts {
  readonly at: string;
  /** Up to 5 of the hosts, and how many there are. */
  readonly hosts: readonly string[];
  readonly hostCount: number;
}

/** One cluster of a fleet. */
export interface Cluster {
  /** The geo tag, or the context's name if no peer list is known. Everything else refers to the cluster by it. */
  readonly name: string;
  /** The contexts that lead to it. */
  readonly contexts: readonly string[];
  /** A context whose geo tag is unknown, matched to this cluster by its name or by elimination. The state is that context's. */
  readonly presumedContext?: string;
  readonly state: ReadState;
  /** Set if another cluster has the same geo tag. This one is then `failed`, so that their hosts do not mix. */
  readonly duplicateOf?: string;
  /** Why the state is not `reachable`. */
  readonly stateReason?: string;
  /**
   * - `full`: its operator publishes decisions.
   * - `basic`: k8gb, or a version that does not. Only its Gslbs and DNSEndpoints are known.
   * - `none`: no operator was recognized.
   */
  readonly detail: "full" | "basic" | "none";
  readonly version?: string;
  /** The operator's namespace. */
  readonly namespace?: string;
  /** Each zone with this cluster's DNS servers for it, as `address:port`. */
  readonly zones: readonly { readonly zone: string; readonly servers: readonly string[] }[];
  /** The expected fraction of answers that lead here, from 0 to 1, if every host and DNS server is queried equally. */
  readonly share: number;
  /** How many hosts have a Gslb here, how many of those are healthy, and how many are answered with this cluster. */
  readonly hosts: { readonly declared: number; readonly healthy: number; readonly answered: number };
  /** How many Gslbs the memory budget refuses in whole or in part, or ignores. `hosts` lacks their refused hosts. Absent if there are none. */
  readonly overBudgetGslbs?: number;
  /** Whether a drain is in force for all hosts, or only for some. */
  readonly drained?: "all" | "some";
  /** Set while all of those drains are gradual moves, so that it still gets traffic. */
  readonly moving?: DrainProgress["direction"];
  /** Set if it has had repeated outages, and so gets traffic only if no other cluster is healthy. */
  readonly flapping?: true;
}

/** Whether one cluster's operator reaches another's DNS server. */
export interface Link {
  readonly from: string;
  readonly to: string;
  readonly state: "up" | "relayed" | "flapping" | "down" | "unknown";
  /** Such as "eu cannot reach us". */
  readonly text: string;
}

/** A drain that is in force. */
export interface FleetDrain {
  readonly cluster: string;
  /** Absent for all hosts. */
  readonly hosts?: readonly string[];
  readonly until?: string;
  readonly reason?: string;
  /** Set if the drain includes the cluster's name server. */
  readonly nameServer?: boolean;
  /** Who made it, and when. Known only if the cluster that stores it was read. */
  readonly by?: string;
  readonly since?: string;
  /** Such as `ConfigMap k8gb/meridian-drain-eu in cluster us`. */
  readonly source: string;
  /** Set during a gradual move. */
  readonly move?: DrainProgress;
}

/** The current step of a gradual move. */
export interface DrainProgress {
  readonly direction: "draining" | "undraining";
  /** The percentage of its usual traffic that the cluster gets. */
  readonly percent: number;
  /** Known only if the cluster that stores the drain was read. */
  readonly endsAt?: string;
}

/** A recovered cluster that is waiting for its failback delay to end. */
export interface HostDelay {
  readonly cluster: string;
  /** Whether it waits for `meridian failback`. */
  readonly isManual: boolean;
  /** Absent if it is manual, or if its end is not known yet. */
  readonly until?: string;
}

/** The delays of one cluster for many hosts. `until` is the end of the last. */
export interface FleetDelay extends HostDelay {
  /** Up to 5 of the hosts, and how many there are. */
  readonly hosts: readonly string[];
  readonly hostCount: number;
}

/** Something that needs attention. */
export interface Problem {
  readonly severity: "error" | "warning";
  /** CamelCase: a condition's reason, or one such as `ClusterUnreadable`, `OperatorDown` or `NoHealthyCluster`. */
  readonly reason: string;
  /** The name of a cluster or of an unmatched context. */
  readonly cluster?: string;
  readonly message: string;
  readonly remedy: string;
  /** When it began, as a cluster has recorded it or else as the reader saw it. */
  readonly since?: string;
  /** Set if the problem already existed when the reader could first see it, so it may have begun before `since`. */
  readonly mayBeOlder?: boolean;
  /** The reason of another problem of the same cluster, of which this one is a part. It is not counted in the summary. */
  readonly partOf?: string;
  /** Up to 5 of the affected hosts, and how many there are. */
  readonly hosts?: readonly string[];
  readonly hostCount?: number;
  /** The cause of `AnswersDiffer`, `DuplicateGeoTag` or `WrongGeoTag`. */
  readonly difference?: Difference;
}

/**
 * The worst that applies to a host, from worst to best.
 *
 * - `down`: no cluster is healthy.
 * - `split`: clusters give different answers, or one lacks the host.
 * - `degraded`: a cluster that has the host is unhealthy or unreachable, a Gslb has a problem, or a drained cluster gets traffic.
 * - `diverted`: a drain, a failback delay or flap damping keeps a healthy cluster out.
 */
export type HostState = "down" | "split" | "degraded" | "diverted" | "ok";

/**
 * What a cluster does for a host. `standby` is healthy but not preferred, `deferred` is kept out by a failback delay or
 * flap damping, and `absent` has no Gslb for the host.
 */
export type HostRole =
  | "serving"
  | "standby"
  | "excluded"
  | "drained"
  | "deferred"
  | "unhealthy"
  | "unreachable"
  | "absent"
  | "unknown";

/** One line of the hosts table. */
export interface HostRow {
  readonly host: string;
  readonly state: HostState;
  /** `roundRobin`, `weighted`, `failover` or `geoip`. Empty if it is unknown. */
  readonly strategy: string;
  /** By cluster name. A cluster without an entry is `unknown`. */
  readonly roles: Readonly<Record<string, HostRole>>;
  /** The expected fraction of answers for each cluster that gets any, rounded to 4 digits. Addresses of unknown clusters are left out. */
  readonly shares: Readonly<Record<string, number>>;
  /** Set if the host is `down` because no cluster has records for it, whatever its health. */
  readonly noRecords?: true;
  /** Set if the host is `down`, and a cluster has ready endpoints but fewer than `meridian/min-ready` requires. */
  readonly belowMinReady?: true;
  /** The drained clusters that get its traffic, because no other cluster can. Absent if there are none. */
  readonly drainedServing?: readonly string[];
  /** Set while it is in a deletion grace period: where its Gslb was deleted, and when the last period ends. */
  readonly grace?: {
    readonly clusters: readonly string[];
    readonly namespaces: readonly string[];
    readonly until: string;
  };
  /** The running failback delays. Absent if there are none. */
  readonly delays?: readonly HostDelay[];
  /** What its passing health checks may be missing. Absent if nothing. */
  readonly checkNotes?: readonly CheckNote[];
  /** How the answers of the clusters that were read differ. Absent if they agree. */
  readonly differences?: readonly Difference[];
  /** Set if those differences are too old to be a change that is still spreading. */
  readonly lasting?: true;
  /** A few words on why the state is not `ok`. */
  readonly note?: string;
  /** Set if only stale clusters know the host. */
  readonly stale?: true;
}

/** A weakness of a host's health check in one cluster. */
export interface CheckNote {
  readonly cluster: string;
  readonly message: string;
  readonly remedy: string;
}

/** What changed in a live fleet. */
export interface FleetChange {
  /** Absent if it is unchanged. */
  readonly fleet?: Fleet;
  /** New and changed rows. */
  readonly rows: readonly HostRow[];
  /** Hosts that no longer exist. */
  readonly removed: readonly string[];
}

/** Everything about one host. */
export interface HostDetail {
  /** The host, or the wildcard host that covers the requested name. */
  readonly host: string;
  /** Absent if no cluster knows the host. */
  readonly row?: HostRow;
  /** One line, such as "app.example.com is answered from us: 198.51.100.1, 198.51.100.2". */
  readonly answer: string;
  /** One line, such as "the primary eu has no healthy backend". */
  readonly reason: string;
  /** The clusters that give the same answer, largest group first. */
  readonly groups: readonly AnswerGroup[];
  /** Every cluster of the fleet, sorted by name. */
  readonly clusters: readonly HostInCluster[];
  readonly problems: readonly Problem[];
  /** Set if no cluster knows the host: up to 50 hosts that exist. */
  readonly knownHosts?: readonly string[];
}

/** Clusters whose DNS servers give the same answer for a host. */
export interface AnswerGroup {
  readonly clusters: readonly string[];
  /** The clusters that the answer leads to. */
  readonly picked: readonly string[];
  readonly targets: FamilyTargets;
  /** Set if the answer is a CNAME to this name. */
  readonly alias?: string;
  /** One per cluster of the fleet, without the words "this cluster". Empty if no decision is published. */
  readonly reasons: readonly Reason[];
}

/** A host as one cluster sees it. */
export interface HostInCluster {
  readonly cluster: string;
  readonly state: ReadState;
  readonly stateReason?: string;
  readonly role: HostRole;
  /** Why a cluster that was read does not know the host. */
  readonly problem?: string;
  /** From endpoints to answer. Empty if the cluster does not know the host or could not be read. */
  readonly chain: readonly ChainStep[];
  /** The same facts as data. Absent if the chain is empty. */
  readonly explanation?: PublishedExplanation;
}

/** One step from a host's endpoints to its answer. */
export interface ChainStep {
  readonly stage: "endpoints" | "health" | "addresses" | "peers" | "decision" | "answer";
  /** `idle`: the step does not apply, because `meridian/only-clusters` excludes the cluster or all its peers. */
  readonly state: "ok" | "warning" | "error" | "idle" | "unknown";
  readonly text: string;
  readonly details: readonly string[];
}

/** The part of an `Explanation` that API objects hold. Endpoint counts need permission to list EndpointSlices. */
export type PublishedExplanation = Explanation<
  Pick<ExplainedService, "namespace" | "name"> & Partial<ExplainedService>
>;

/** A host's recent Events. */
export interface Timeline {
  /** Newest first, at most 200. */
  readonly entries: readonly TimelineEntry[];
  /** The clusters whose Events could not be listed. */
  readonly missing: readonly { readonly cluster: string; readonly reason: string }[];
}

/** One Event. */
export interface TimelineEntry {
  readonly at: string;
  readonly cluster: string;
  readonly type: "Normal" | "Warning";
  readonly reason: string;
  readonly message: string;
  readonly count: number;
  /** The message of `ClustersChanged` in parts. All clusters report the same `what`, but each has its own `why`. */
  readonly change?: { readonly host: string; readonly what: string; readonly why: string };
}

/** A drain or an undrain to preview. */
export interface DrainChange {
  readonly action: "drain" | "undrain";
  readonly cluster: string;
  /** Default: all hosts. */
  readonly hosts?: readonly string[] | undefined;
  /** The length of a gradual move. The preview shows its end state. */
  readonly overMs?: number | undefined;
  /** The unexpired drains that are stored already. The operators may not have published their effect yet. */
  readonly stored?: readonly Pick<DrainChange, "cluster" | "hosts">[];
}

/** What a drain or an undrain would do. */
export interface DrainPreview {
  /** One sentence, such as "Draining eu would move 3 of 4 hosts." */
  readonly summary: string;
  /** Hosts with the same outcome are grouped, largest group first. */
  readonly moves: readonly HostMove[];
  readonly stays: readonly HostStay[];
  /** Each cluster's share of all answers, now and afterwards. */
  readonly shares: readonly { readonly cluster: string; readonly before: number; readonly after: number }[];
  /** The hosts that a drain would leave with only drained or unhealthy clusters. Absent if there are none. */
  readonly stranded?: readonly string[];
  /** Why the preview may be incomplete, and which clusters would ignore the change. */
  readonly warnings: readonly string[];
}

/** What a failback request would do. `moves` and `stays` list only the hosts for which a delay is or may be running. */
export interface FailbackPreview extends DrainPreview {
  readonly delays: readonly FleetDelay[];
  /** The requested hosts that no Gslb has. */
  readonly unknownHosts: readonly string[];
  /** Absent if no delay is running. */
  readonly request?: {
    /** The requested hosts for which a delay is or may be running. Absent for all hosts. */
    readonly hosts?: readonly string[];
    /** The clusters that should store it. Empty if no waiting cluster would accept it. */
    readonly storeIn: readonly string[];
  };
}

/** Hosts whose answers would lead to other clusters. */
export interface HostMove {
  readonly from: readonly string[];
  readonly to: readonly string[];
  /** Sorted. */
  readonly hosts: readonly string[];
  /** Such as "eu is used only for A records, which the others lack". */
  readonly note?: string;
}

/** Hosts whose answers would not change. */
export interface HostStay {
  /** `LastResort`: the drained cluster would keep getting traffic. `Unknown`: no decision is published. */
  readonly reason: "LastResort" | "NotInAnswer" | "NotDrained" | "StillDrained" | "NotPreferred" | "Unknown";
  /** Such as "eu is not in the answer". */
  readonly text: string;
  readonly hosts: readonly string[];
}
