import { type ConfigMap, utf8Length } from "@meridian/kube";
import type { PeerDifference } from "../decide/difference.ts";
import type { Drain } from "../decide/traffic/traffic-state.ts";
import {
  arrayOf,
  isBoolean,
  isNumber,
  isString,
  isStrings,
  isTime,
  objectOf,
  oneOf,
  optional,
  parseDocument,
  type Unreadable,
} from "../resources/json-shape.ts";

/** The name of the ConfigMap in which the operator stores what it knows about its fleet. */
export const fleetStateName = "meridian-fleet-state";
/** The key of the `ClusterState` in that ConfigMap. */
export const clusterStateKey = "state.json";

/** What the leading operator publishes about its cluster. It has no timestamps or counters, so it rarely changes. */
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
}

const isClusterState = objectOf<ClusterState>({
  geoTag: isString,
  version: optional(isString),
  renewsLease: isBoolean,
  hasPeerKey: isBoolean,
  requiresAuthentication: isBoolean,
  missingPermissions: isStrings,
  replicaFaults: optional(
    arrayOf(
      objectOf<ReplicaFault>({
        reason: isString,
        address: optional(isString),
        node: optional(isString),
        count: optional(isNumber),
      }),
    ),
  ),
  zones: arrayOf(
    objectOf<ZoneState>({
      zone: isString,
      parentZone: isString,
      nameServer: isString,
      addresses: isStrings,
      peers: arrayOf(
        objectOf<PeerLinkState>({
          geoTag: isString,
          servers: isStrings,
          reachability: oneOf("reachable", "unreachable", "unknown"),
          reason: optional(isString),
          via: optional(isString),
          mode: optional(oneOf("transfer", "polling")),
          flapping: isBoolean,
          authentication: oneOf(...authentications),
          clockSkewSeconds: optional(isNumber),
          transferFailure: optional(isString),
        }),
      ),
      differences: optional(
        arrayOf(
          objectOf<PeerDifference>({
            peer: isString,
            cause: isString,
            clusters: isStrings,
            geoTag: optional(isString),
            about: optional(isStrings),
            server: optional(isString),
            hosts: isStrings,
            hostCount: isNumber,
          }),
        ),
      ),
      drains: arrayOf(
        objectOf<Drain>({
          geoTag: isString,
          hosts: optional(isStrings),
          until: optional(isTime),
          source: isString,
          storedIn: optional(isString),
          reason: optional(isString),
        }),
      ),
    }),
  ),
});

/** A quarter of a ConfigMap, so that the peers' persisted reports still fit. */
const document = { format: 1, bytesMax: 256 * 1024, shape: isClusterState };

/** Reads the state from the ConfigMap `meridian-fleet-state`. It is `missing` for k8gb and for older operators. */
export function parseClusterState(object: Pick<ConfigMap, "data"> | undefined): ClusterState | Unreadable {
  return parseDocument(object?.data?.[clusterStateKey], document);
}

/** The ConfigMap data that holds a state. Empty if it is too large. */
export function clusterStateData(state: ClusterState): Readonly<Record<string, string>> {
  const text = JSON.stringify({ format: document.format, ...state });
  return utf8Length(text) > document.bytesMax ? {} : { [clusterStateKey]: text };
}
