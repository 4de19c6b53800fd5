import type { BudgetReading, SubLimit } from "../resources/budget-reading.ts";
import type { ProbeCounts } from "../checks/prober.ts";
import type { ExplainedChallenge } from "../decide/acme-challenge.ts";
import type { PeerDifference } from "../decide/difference.ts";
import type { LatestPlan } from "../decide/record-decisions.ts";
import type { Drain } from "../decide/traffic/traffic-state.ts";
import type { WapiCall } from "../delegation/providers/infoblox/wapi-client.ts";
import type { HeartbeatReport } from "../peers/peer-monitor-state.ts";
import type { PeerContact } from "../peers/peer-session.ts";
import type { RejectedWrites, ReplicaFault, WitnessState } from "../state/cluster-state.ts";
import type { ConvergenceCause } from "./convergence-timer.ts";
import type { DelegationCounts } from "./delegation-counters.ts";
import type { GslbCounts } from "./gslb-counters.ts";

/** The state of the session with one peer for one zone. */
export interface PeerReading extends Omit<PeerContact, "lastResponseAtMs"> {
  readonly zone: string;
  readonly geoTag: string;
  /** Time since the peer last answered, or `undefined` if it has not answered since startup. */
  readonly ageSeconds: number | undefined;
  /** The serial of the last view transferred from the peer. */
  readonly serial: number | undefined;
  /** Absent if heartbeats are disabled. */
  readonly heartbeat?: HeartbeatReport | undefined;
  readonly isFlapping?: boolean;
  readonly isOversized?: boolean;
  /** The estimated memory of the transferred view. */
  readonly viewBytes?: number;
}

/** The live state of a running operator, for metrics. */
export interface BalancerReadings {
  readonly geoTag: string;
  /** The namespace of the operator's own objects. */
  readonly namespace: string;
  /** The latest plan of each existing Gslb, by `namespace/name`. */
  readonly plans: Iterable<readonly [string, LatestPlan]>;
  readonly counts: Iterable<GslbCounts>;
  readonly peers: readonly PeerReading[];
  /** The active drains of each zone, wherever they are stored. */
  readonly drains?: Iterable<readonly [zone: string, drains: readonly Drain[]]>;
  /** The lasting differences between this cluster's answers and its peers', by zone. */
  readonly differences?: Iterable<readonly [zone: string, differences: readonly PeerDifference[]]>;
  readonly refusedNames?: Iterable<readonly [key: string, count: number]>;
  readonly challenges?: readonly ExplainedChallenge[];
  readonly witnesses?: readonly WitnessState[];
  /** The names of the operator's own CRDs that do not exist. */
  readonly missingCrds?: readonly string[];
  readonly rejectedWrites?: readonly RejectedWrites[];
  /** The hosts that were removed in the last hour and have not returned, with the time in wall-clock milliseconds. */
  readonly removedHosts?: readonly (readonly [host: string, at: number])[];
  /** How many of this replica's responses have led to each cluster. */
  readonly answers?: Iterable<readonly [geoTag: string, count: number]>;
  readonly delegations: Iterable<DelegationCounts>;
  readonly taskFailures?: Iterable<readonly [task: string, count: number]>;
  readonly probes?: ProbeCounts;
  /** Whether the operator holds its lease on the DNS server. If not, this cluster's targets are withheld from peers. */
  readonly isVouching: boolean;
  /** Whether this replica is the leader, which writes statuses and DNSEndpoints. */
  readonly isLeading: boolean;
  /** Whether this replica cannot reach the API server. Checked with leader election, or after a start from the snapshot. */
  readonly hasLostApiServer?: boolean;
  /** Whether this replica drops all queries, because it has no data or a sibling has newer data. */
  readonly isMuted?: boolean;
  /** The memory budgets, by name. */
  readonly budgets?: ReadonlyMap<string, BudgetReading>;
  readonly subLimits?: readonly SubLimit[];
  /** Only the leader knows them. */
  readonly replicaFaults?: readonly ReplicaFault[];
  /** Yields to the event loop. Call it periodically during a long read. */
  pause(): Promise<void>;
  /** Sets the listener for the time from observing a change to serving it. Replaces any previous listener. */
  onConverged(listener: (cause: ConvergenceCause, seconds: number) => void): void;
  /** Sets the listener for Infoblox WAPI calls. Replaces any previous listener. */
  onWapiCall(listener: (call: WapiCall) => void): void;
}
