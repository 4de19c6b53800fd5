import type { FamilyTargets } from "../names/address-family.ts";
import type { PolicySettings } from "../policy/policy-table.ts";
import type { WhenAllDown } from "../policy/when-all-down.ts";
import type { ServiceHealthPolicy } from "../resources/gslb.ts";
import type { ExplainedChallenge } from "./acme-challenge.ts";
import type { HostCheck } from "./health/health-check-plan.ts";
import type { HostHealth, BackendHealth } from "./health/health.ts";
import type { PeerState } from "./peer-view.ts";
import type { Reason } from "./decision.ts";

/** How one cluster answers for a host, and why. Plain JSON; times are ISO 8601. */
export interface Explanation<Service = ExplainedService> {
  readonly host: string;
  /** Set if `host` is answered by this wildcard host, which the other fields then describe. */
  readonly wildcard?: string;
  /** The geo tag of the explaining cluster. */
  readonly geoTag: string;
  /** The load-balanced zone that contains the host, if any. */
  readonly zone?: string;
  /**
   * Why no Gslb decides the answer: none has the host, it has not been reconciled yet, or an older DNSEndpoint hides
   * its records.
   */
  readonly problem?: string;
  /** Set if no Gslb or record matches the host: up to 50 hosts of existing Gslbs, sorted. */
  readonly knownHosts?: readonly string[];
  readonly gslb?: { readonly namespace: string; readonly name: string };
  readonly strategy?: PolicySettings;
  readonly health?: {
    readonly policy: ServiceHealthPolicy;
    readonly verdict: HostHealth;
    readonly services: readonly Service[];
    /** The effective settings of the active check, and each address's state. */
    readonly check?: HostCheck;
  };
  readonly local?: {
    /** This cluster's addresses for the host. */
    readonly targets: FamilyTargets;
    /** Whether the addresses are published as `localtargets-<host>`. */
    readonly published: boolean;
    /** Where the addresses come from: an annotation, the configuration or the referenced object. */
    readonly source: string;
    /** The referenced object, such as `Ingress demo/app`, if that is the source. */
    readonly object?: string;
  };
  readonly peers: readonly ExplainedPeer[];
  readonly decision?: {
    /** Geo tags in the answer, sorted. */
    readonly picked: readonly string[];
    readonly targets: FamilyTargets;
    /** With internal answers: what internal clients get. `targets` is then for all others. */
    readonly internalTargets?: FamilyTargets;
    readonly reasons: readonly Reason[];
    /** Set if no cluster is healthy and `targets` come from the all-down policy. */
    readonly fallback?: WhenAllDown["mode"];
    /** Set if the all-down policy answers with a CNAME to this name. */
    readonly fallbackName?: string;
    /** True while the stored answer is served instead: from startup until every peer has been queried. */
    readonly held: boolean;
    /** When the decision was made. */
    readonly at: string;
  };
  /** What this cluster's DNS server currently answers, by record type. */
  readonly dns: readonly {
    readonly type: "A" | "AAAA";
    readonly state: "data" | "nodata" | "nxdomain" | "notReady";
    readonly ttl?: number;
    readonly records: readonly string[];
  }[];
  /** The ACME challenges for the host that this cluster knows of. Absent if there are none. */
  readonly challenges?: readonly ExplainedChallenge[];
  /** The Gslb's conditions that indicate a problem, such as `Accepted=False HostConflict: ...`. */
  readonly warnings: readonly string[];
}

/** One Service behind the host. */
export interface ExplainedService {
  readonly namespace: string;
  readonly name: string;
  readonly state: BackendHealth;
  readonly readyEndpoints: number;
  /** Set if only some of the endpoints are ready. */
  readonly unreadyEndpoints?: number;
  /** Set if the Service has fewer ready endpoints than `meridian/min-ready` requires. */
  readonly requiredEndpoints?: number;
}

/** This cluster's view of one peer's targets for the host. */
export interface ExplainedPeer {
  readonly geoTag: string;
  /** The peer's DNS servers as `address:port`, in the order in which they are queried. */
  readonly servers: readonly string[];
  /** The cluster that relays the views, if the peer does not answer directly. Only the operator reports it. */
  readonly via?: string;
  /** Absent if heartbeats are disabled. */
  readonly heartbeat?: {
    readonly state: "unknown" | "alive" | "suspect" | "dead" | "restarting";
    readonly roundTripMs?: number;
    readonly flapping: boolean;
    /** When flap damping ends, unless the peer fails again. */
    readonly dampedUntil?: string;
  };
  readonly views: readonly {
    readonly family: "A" | "AAAA";
    readonly state: PeerState;
    readonly targets: readonly string[];
    readonly asOf?: string;
    readonly unreachableSince?: string;
    readonly verdict: string;
  }[];
}

/** Describes peer-only hosts, in explanations and in Events. */
export function peerOnlyText(hosts: string): string {
  return `this cluster has no Gslb for ${hosts}; it answers with the targets and strategy that its peers publish`;
}
