import { type ConfigMap, utf8Length } from "@meridian/kube";
import * as v from "valibot";
import type { OverBudgetObject } from "../resources/budget-reading.ts";
import type { PeerDifference } from "../decide/difference.ts";
import type { Drain } from "../decide/traffic/traffic-state.ts";
import {
  finite,
  objectOf,
  parseDocument,
  recordOf,
  strings,
  time,
  type Unreadable,
} from "../resources/stored-json.ts";

/** The name of the ConfigMap in which the operator stores what it knows about its fleet. */
export const fleetStateName = "meridian-fleet-state";
/** The key of the `ClusterState` in that ConfigMap. */
export const clusterStateKey = "state.json";

/** What the leading operator publishes about its cluster. It has no counters, so it rarely changes. */
export interface ClusterState {
  readonly geoTag: string;
  /** The operator's version, if its program reports one. */
  readonly version?: string;
  /** Whether the operator renews its Lease. If not, a Lease that has expired says nothing about it. */
  readonly renewsLease: boolean;
  readonly hasPeerKey: boolean;
  /** Whether peers that do not authenticate with TSIG are ignored. */
  readonly requiresAuthentication: boolean;
  /** The RBAC permissions that the API server denies, as `verb resource`, sorted. */
  readonly missingPermissions: readonly string[];
  /** The served zones, sorted. */
  readonly zones: readonly ZoneState[];
  /** What has been wrong with the operator's replicas for some time. Absent if nothing has. */
  readonly replicaFaults?: readonly ReplicaFault[];
  /** Up to 20 objects that exceed the memory budget. Absent if none does. */
  readonly overBudget?: readonly OverBudgetObject[];
  /** How many Gslbs the budget refuses in whole or in part, or does not cache. Absent if there are none. */
  readonly overBudgetGslbs?: number;
  /** Up to 500 Gslbs that are not cached although their status lists hosts, as `namespace/name`. Absent if there are none. */
  readonly ignoredGslbs?: readonly string[];
  /** Up to 10 causes for which drains stored in this cluster have no effect. Absent if none is refused. */
  readonly refusedDrains?: readonly RefusedDrains[];
  /** Up to 10 Secrets whose keys are invalid, as `namespace/name`. Absent if there are none. */
  readonly refusedSecrets?: readonly string[];
  /** The writes that the API server keeps rejecting and that no condition reports. Absent if there are none. */
  readonly rejectedWrites?: readonly RejectedWrites[];
  /** Absent if none is configured. */
  readonly witnesses?: readonly WitnessState[];
  /** The operator's own CRDs that have been deleted. Absent if there are none. */
  readonly missingCrds?: readonly string[];
  /** When each of the faults above began, in wall-clock milliseconds, by its reason and its geo tag or object. Absent if there are none. */
  readonly since?: Readonly<Record<string, number>>;
}

/** The drains that are refused for one cause. */
export interface RefusedDrains {
  readonly problem: string;
  /** The oldest three, as `namespace/name`. */
  readonly configMaps: readonly string[];
  readonly count: number;
}

/** The rejected writes to one resource. */
export interface RejectedWrites {
  /** Such as `configmaps` or `gslbs.k8gb.io/status`. */
  readonly resource: string;
  /** The first of the objects, as `namespace/name`. */
  readonly object: string;
  /** The API server's message for that object. */
  readonly message: string;
  /** The number of objects. */
  readonly count: number;
}

/** How this cluster reaches a witness. */
export interface WitnessState {
  /** As `address:port`. */
  readonly server: string;
  /** Why it has been unusable for 10 s or more. */
  readonly failure?: string;
}

/** A fault of one replica, or of the set of replicas. */
export interface ReplicaFault {
  /** Such as `ReplicaNotReady`. Later versions may add others. */
  readonly reason: string;
  /** The replica's Pod address. */
  readonly address?: string;
  readonly node?: string;
  /** How many replicas are missing. */
  readonly count?: number;
}

/** One zone of a `ClusterState`. Names are canonical. */
export interface ZoneState {
  readonly zone: string;
  readonly parentZone: string;
  /** This cluster's NS name. */
  readonly nameServer: string;
  /** The addresses that the glue records of `nameServer` should have. Empty while they are unknown. */
  readonly addresses: readonly string[];
  /** Sorted by geo tag. */
  readonly peers: readonly PeerLinkState[];
  /** The drains in force, wherever they are stored. */
  readonly drains: readonly Drain[];
  /** The lasting differences from the peers' answers. Absent for versions that do not compare them. */
  readonly differences?: readonly PeerDifference[];
  /** Absent for versions that cannot drain a name server, and until the zone has been reconciled. */
  readonly delegation?: DelegationState;
}

/** Which clusters are in a zone's NS sets. */
export interface DelegationState {
  /** What writes this cluster's records to the parent zone, such as `rfc2136`. Absent if nothing does. */
  readonly provider?: string;
  /** The larger of the TTLs of the parent's NS set and of the zone's own. */
  readonly ttlSeconds: number;
  /** The geo tags in the parent's NS set. Absent if the parent could not be queried. */
  readonly delegated?: readonly string[];
  /** The geo tags that this cluster leaves out of the NS sets because of a drain. */
  readonly drained: readonly string[];
  /** Why this cluster keeps its NS record in spite of a drain. */
  readonly refusal?: string;
}

const authentications = ["authenticated", "BADKEY", "BADSIG", "BADTIME", "unsigned", "unknown"] as const;

/**
 * The last conclusive result of a TSIG-signed query to a peer. An error response is not authenticated.
 *
 * - `BADKEY`: the peer has no key of this name and algorithm.
 * - `BADSIG`: its key has another secret.
 * - `BADTIME`: it rejects this cluster's time, even after a retry with its own.
 * - `unsigned`: it responds without TSIG, as k8gb does.
 * - `unknown`: this cluster has no key, or the peer has not responded yet.
 */
export type PeerAuthentication = (typeof authentications)[number];

/** How this cluster reaches one peer for one zone. */
export interface PeerLinkState {
  readonly geoTag: string;
  /** The peer's DNS servers as `address:port`. Empty if discovery found none. */
  readonly servers: readonly string[];
  /** `unreachable` if the queries for all hosts fail. A relayed peer is `reachable`, as is one in an announced restart. */
  readonly reachability: "reachable" | "unreachable" | "unknown";
  /** Why it is unreachable. */
  readonly reason?: string;
  /** The cluster that relays the peer's view, if the peer does not answer directly. */
  readonly via?: string;
  /** How its targets are read. Absent unless it is reachable. */
  readonly mode?: "transfer" | "polling";
  readonly flapping: boolean;
  readonly authentication: PeerAuthentication;
  /** How far its clock is ahead, rounded to minutes. TSIG reveals only a skew of more than 300 s. */
  readonly clockSkewSeconds?: number;
  /** Why zone transfers over TCP fail although it authenticates. */
  readonly transferFailure?: string;
  /** True if the reason is that its zone exceeds the memory limit. */
  readonly oversized?: boolean;
}

const stateSchema = objectOf<ClusterState>({
  geoTag: v.string(),
  version: v.optional(v.string()),
  renewsLease: v.boolean(),
  hasPeerKey: v.boolean(),
  requiresAuthentication: v.boolean(),
  missingPermissions: strings,
  replicaFaults: v.optional(
    v.array(
      objectOf<ReplicaFault>({
        reason: v.string(),
        address: v.optional(v.string()),
        node: v.optional(v.string()),
        count: v.optional(finite),
      }),
    ),
  ),
  overBudget: v.optional(
    v.array(
      objectOf<OverBudgetObject>({
        kind: v.string(),
        namespace: v.string(),
        name: v.string(),
        limit: v.string(),
        message: v.string(),
        hasStaticRecords: v.optional(v.boolean()),
      }),
    ),
  ),
  overBudgetGslbs: v.optional(finite),
  ignoredGslbs: v.optional(strings),
  refusedDrains: v.optional(
    v.array(objectOf<RefusedDrains>({ problem: v.string(), configMaps: strings, count: finite })),
  ),
  refusedSecrets: v.optional(strings),
  rejectedWrites: v.optional(
    v.array(
      objectOf<RejectedWrites>({
        resource: v.string(),
        object: v.string(),
        message: v.string(),
        count: finite,
      }),
    ),
  ),
  witnesses: v.optional(
    v.array(objectOf<WitnessState>({ server: v.string(), failure: v.optional(v.string()) })),
  ),
  missingCrds: v.optional(strings),
  since: v.optional(recordOf(time)),
  zones: v.array(
    objectOf<ZoneState>({
      zone: v.string(),
      parentZone: v.string(),
      nameServer: v.string(),
      addresses: strings,
      peers: v.array(
        objectOf<PeerLinkState>({
          geoTag: v.string(),
          servers: strings,
          reachability: v.picklist(["reachable", "unreachable", "unknown"]),
          reason: v.optional(v.string()),
          via: v.optional(v.string()),
          mode: v.optional(v.picklist(["transfer", "polling"])),
          flapping: v.boolean(),
          authentication: v.picklist(authentications),
          clockSkewSeconds: v.optional(finite),
          transferFailure: v.optional(v.string()),
          oversized: v.optional(v.boolean()),
        }),
      ),
      delegation: v.optional(
        objectOf<DelegationState>({
          provider: v.optional(v.string()),
          ttlSeconds: finite,
          delegated: v.optional(strings),
          drained: strings,
          refusal: v.optional(v.string()),
        }),
      ),
      differences: v.optional(
        v.array(
          objectOf<PeerDifference>({
            peer: v.string(),
            cause: v.string(),
            clusters: strings,
            geoTag: v.optional(v.string()),
            about: v.optional(strings),
            server: v.optional(v.string()),
            hosts: strings,
            hostCount: finite,
          }),
        ),
      ),
      drains: v.array(
        objectOf<Drain>({
          geoTag: v.string(),
          hosts: v.optional(strings),
          until: v.optional(time),
          share: v.optional(finite),
          isRising: v.optional(v.boolean()),
          moveEnd: v.optional(time),
          nameServer: v.optional(v.boolean()),
          source: v.string(),
          storedIn: v.optional(v.string()),
          reason: v.optional(v.string()),
          by: v.optional(v.string()),
          since: v.optional(time),
        }),
      ),
    }),
  ),
});

/** A quarter of a ConfigMap, so that the peers' persisted reports still fit. */
const document = { format: 1, bytesMax: 256 * 1024, schema: stateSchema };

/** Reads the state from the ConfigMap `meridian-fleet-state`. It is `missing` for k8gb and for older operators. */
export function parseClusterState(object: Pick<ConfigMap, "data"> | undefined): ClusterState | Unreadable {
  return parseDocument(object?.data?.[clusterStateKey], document);
}

/** The ConfigMap data that holds a state. Empty if it is too large even without `ignoredGslbs`, whose size tenants control. */
export function clusterStateData(state: ClusterState): Readonly<Record<string, string>> {
  const text = JSON.stringify({ format: document.format, ...state });
  if (utf8Length(text) <= document.bytesMax) return { [clusterStateKey]: text };
  const { ignoredGslbs, ...rest } = state;
  return ignoredGslbs === undefined ? {} : clusterStateData(rest);
}
