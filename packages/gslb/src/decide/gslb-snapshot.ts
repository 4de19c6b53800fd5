import type { AddressFamily, FamilyTargets } from "../names/address-family.ts";
import type { ReportCipher } from "../protocol/sealed-report.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import type { Gslb, GslbProxy, GslbStatus } from "../resources/gslb.ts";
import type { Difference } from "./difference.ts";
import type { CheckVerdicts, ProbeFacts } from "./health/health-check-plan.ts";
import type { BackendState } from "./health/health.ts";
import type { HostObservations } from "./health/outside-verdicts.ts";
import type { PeerView } from "./peer-view.ts";
import type { HostState } from "./traffic/standing.ts";
import type { TrafficState } from "./traffic/traffic-state.ts";

export type { BackendState };

/** A reference to a Service. */
export interface ServiceRef {
  readonly namespace: string;
  readonly name: string;
  /** True if the referring object may not send traffic to the Service, which then counts as missing. */
  readonly isRefused?: boolean;
  /** The names of the Service's ports that the host uses. Default: any port. */
  readonly ports?: readonly string[];
  /** True if it stands for a backend outside the cluster, which needs no endpoints. */
  readonly isUnverifiable?: boolean;
}

/** The port on which a proxy accepts a host's traffic. */
export interface ProxyPort {
  readonly protocol: "TCP" | "UDP";
  /** In order of preference. */
  readonly numbers: readonly number[];
  /** Names of Service ports, which take precedence over `numbers`. */
  readonly names?: readonly string[];
  /** Whether the number may be a container port, as in the listeners of Traefik and Istio. */
  readonly mayBeTargetPort?: boolean;
  /** Set for an ignored Gateway. All ports of its last known Services then count. */
  readonly isUnknown?: boolean;
}

/** A host and every Service behind it, over all rules that name the host. */
export interface Server {
  readonly host: string;
  readonly services: readonly ServiceRef[];
  /** Counts as one healthy backend: the proxy answers by itself, or an unverifiable backend is assumed healthy. */
  readonly isServedWithoutService?: boolean;
  /** Descriptions of backends whose health cannot be checked. */
  readonly unverifiable?: readonly string[];
  /** The Gateways that serve the host, if its addresses come from Gateways. */
  readonly gateways?: readonly string[];
  /** Why no request reaches the backends, whatever their health. */
  readonly outage?: string;
  /** Why the host's Gateways may not serve. Its addresses are withdrawn after the grace period. */
  readonly unready?: string;
  /** Set if the host's addresses can be judged one by one. `outage` then holds only for those without a Service. */
  readonly dataPlane?: { readonly ports: readonly ProxyPort[]; readonly hasKnownProxy: boolean };
  /** The addresses whose proxy is down while others serve, each with the reason. */
  readonly downAddresses?: Readonly<Record<string, string>>;
}

/** What the proxies at a host's addresses change about it. */
export type ProxyHealth = Pick<Server, "outage" | "downAddresses">;

/** Why a Gslb's reference could not be resolved. */
export interface ReferenceFailure {
  readonly reason:
    | "NotFound"
    | "NotExactlyOne"
    | "UnsupportedKind"
    | "InvalidReference"
    | "NotOwned"
    /** Resolving the object would take too much memory or time. */
    | "TooComplex"
    /** The kind's CRD is not installed. */
    | "KindNotServed"
    /** Objects of the kind cannot be read. */
    | "KindUnreadable";
  readonly message: string;
  /** True if the object is known not to exist, so it serves nothing. Otherwise the last known servers are kept. */
  readonly gone: boolean;
}

/** Why part of a resolved object serves no traffic. */
export interface ReferenceProblem {
  readonly reason:
    /** No ReferenceGrant lets a route send requests to a backend in another namespace. */
    | "RefNotPermitted"
    /** No listener that the route attaches to matches a host. */
    | "NoMatchingListenerHostname"
    /** The route's parents do not accept it. */
    | "RouteNotAccepted"
    /** A backend names a port that its Service does not have. */
    | "PortNotFound"
    /** An ALB action, or another object that the route delegates to, is missing or malformed. */
    | "InvalidBackend"
    /** The route's controller reports that it cannot serve some or all of the rules. */
    | "RouteInvalid"
    /** The proxy at some of the addresses is down. */
    | "DataPlaneUnavailable"
    /** Checking the proxy at each address would take too long, or new Services exceed the memory budget. */
    | "TooComplex"
    | "InvalidAnnotation"
    /** `spec.ingress` differs from an Ingress of the Gslb's name that has another owner. */
    | "NotOwned"
    | "KindUnreadable";
  readonly message: string;
}

/** The result of resolving a Gslb's reference. */
export type ReferenceOutcome = Pick<GslbStatus, "overBudgetHosts"> &
  (
    | {
        readonly kind: "resolved";
        readonly servers: readonly Server[];
        readonly problems?: readonly ReferenceProblem[];
        readonly proxies?: readonly GslbProxy[];
        /** The hosts that each Gateway accepts, whatever the health of its proxy. */
        readonly gatewayHosts?: ReadonlyMap<string, readonly string[]>;
        /** The hosts whose outage shows in the Services of `status.proxies`. */
        readonly downByProxy?: ReadonlySet<string>;
        /** Limits of the health check, for the `ResolvedRefs` message. */
        readonly notes?: readonly string[];
        /** About annotations that have no effect where they are, for the `Accepted` message. */
        readonly warnings?: readonly string[];
        /** The object only diverts some requests of another one, whose Gslb has precedence for the hosts. */
        readonly isCanary?: boolean;
      }
    | ({
        readonly kind: "failed";
        /** The health of the Services in `status.proxies` at a host's last addresses. */
        readonly proxyHealth?: (host: string) => ProxyHealth;
      } & ReferenceFailure)
  );

/** The addresses at which this cluster serves a Gslb's hosts. */
export interface ExposedOutcome {
  /** Absent while the addresses are unknown, in which case the last known ones are used. */
  readonly targets?: FamilyTargets;
  /** A family whose lookup failed. Its last known addresses are used in addition to `targets`. */
  readonly unknownFamily?: AddressFamily;
  /** The load balancer name that each address was resolved from, if any. */
  readonly hostnames?: ReadonlyMap<string, string>;
  /** A human-readable description of where the addresses come from. */
  readonly source: string;
  /** What is wrong with an annotation or a lookup. */
  readonly problem?: string;
  /** Why there is no address, if the cause may be temporary. */
  readonly lacking?: string;
  /** Set while the last known addresses are kept after the source object stopped reporting any. */
  readonly kept?: KeptAddresses;
  /** The Gateways that the addresses come from. */
  readonly gateways?: readonly string[];
  /** Set if the hosts do not all have the same addresses. Each host's entry then replaces this outcome. */
  readonly hosts?: ReadonlyMap<string, ExposedOutcome>;
}

/** The grace period during which removed addresses are still published. */
export interface KeptAddresses {
  /** The end of the period as first computed and reported, in wall-clock milliseconds. */
  readonly until: number;
  /** The end of the period in monotonic milliseconds. This value is authoritative, since the wall clock may jump. */
  readonly untilMonotonicMs: number;
  /** The remaining time in milliseconds. */
  readonly forMs: number;
}

/** Why a Gslb's DNSEndpoint is not written. */
export interface EndpointProblem {
  readonly reason: "DNSEndpointNotOwned";
  readonly message: string;
}

/** A planned record that the DNS server does not serve, usually because an older DNSEndpoint has the name. */
export interface RecordRefusal {
  /** In canonical form. */
  readonly name: string;
  readonly message: string;
}

/** Everything that a plan for one Gslb depends on, read at one moment. */
export interface GslbSnapshot {
  readonly gslb: Gslb;
  /** This cluster's geo tag. */
  readonly geoTag: string;
  /** The geo tags of all clusters, including this one. */
  readonly geoTags: readonly string[];
  /** Whether clusters that are not in `geoTags` may join. */
  readonly isFleetOpen?: boolean;
  readonly reference: ReferenceOutcome;
  readonly exposed: ExposedOutcome;
  /** For `status.gateways`. */
  readonly gateways?: GslbStatus["gateways"];
  /** The load-balanced zones. */
  readonly zones: readonly string[];
  /** Returns the `namespace/name` of the Gslb that owns a host, if that is a different Gslb. */
  readonly otherHolder: (host: string) => string | undefined;
  readonly backend: (service: ServiceRef) => BackendState;
  /** Returns this cluster's view of each peer's targets for a host, for both families. */
  readonly views: (host: string) => readonly PeerView[];
  /** Returns the drains and other cluster-wide state of a zone. Default: there are none. */
  readonly fleet?: ((zone: string) => TrafficState) | undefined;
  /** Returns what this cluster has stored about a host. Default: nothing. */
  readonly hostState?: ((host: string) => HostState | undefined) | undefined;
  /** Absent without the peer key. */
  readonly cipher?: ReportCipher | undefined;
  /** Why no client would get private addresses from this cluster, if that is known. */
  readonly internalAnswersProblem?: "NoPeerKey" | "NoInternalNetworks" | undefined;
  /** `MERIDIAN_ADDRESS_FILTER` */
  readonly addressFilter?: readonly string[] | undefined;
  /** The verdicts of this Gslb's active checks. Default: checks are disabled. */
  readonly checks?: CheckVerdicts | undefined;
  readonly probes?: ProbeFacts | undefined;
  /** Returns what the outside observers see of a host. Default: there are none. */
  readonly observations?: ((host: string, zone: string) => HostObservations | undefined) | undefined;
  /** The DNSEndpoint's records as last planned, or as stored after a restart. `undefined` if there is none. */
  readonly stored: readonly DnsEndpointRecord[] | undefined;
  /** Set if the DNSEndpoint cannot be written because another owner controls it. */
  readonly endpointProblem?: EndpointProblem | undefined;
  /** See `staticRecordsIn`. Default: there are none. */
  readonly staticRecords?: readonly DnsEndpointRecord[];
  /** The API server's error if it rejected the DNSEndpoint. The records are still served. */
  readonly endpointRefusal?: string | undefined;
  /** Whether the API server rejected the status for its size. */
  readonly isStatusTooLarge?: boolean | undefined;
  /** The errors in `spec.strategy`, if `gslb` has its last valid strategy instead. */
  readonly strategyProblems?: readonly string[] | undefined;
  /** Why some hosts or addresses have been left out of `reference` and `exposed`. */
  readonly overBudget?: string | undefined;
  readonly recordRefusals?: readonly RecordRefusal[] | undefined;
  /** The hosts that cannot have a CNAME record, because they have other records. */
  readonly aliasRefusals?: readonly RecordRefusal[] | undefined;
  /** Returns the lasting differences from peers' answers for a host, or `undefined` if they have not been compared yet. */
  readonly differences?: ((host: string, zone: string) => readonly Difference[] | undefined) | undefined;
  /** Absent if the state of the location data is unknown. */
  readonly geo?: GeoAvailability | undefined;
  /** Wall-clock milliseconds. */
  readonly now: number;
}

/** The state of the DNS server's location data. */
export interface GeoAvailability {
  /** True if neither a GeoIP database nor a non-empty geo map is loaded. */
  readonly isEmpty: boolean;
  /** Whether an address has a location. Default: every address has. */
  readonly isLocated?: (address: string) => boolean;
  /** An error in the database or the geo map, if any. */
  readonly problem?: { readonly reason: string; readonly message: string };
}
