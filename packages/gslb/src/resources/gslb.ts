import type { Condition, KubeObject, LabelSelectorSpec } from "@meridian/kube";

/** Balances hosts across clusters (`gslbs.k8gb.io`). This is the stored object, before the operator validates it. */
export interface Gslb extends KubeObject {
  readonly spec?: GslbSpec;
  readonly status?: GslbStatus;
}

/** The desired state of a Gslb. */
export interface GslbSpec {
  readonly strategy?: GslbStrategy;
  readonly serviceHealthPolicy?: ServiceHealthPolicy;
  /** The object whose hosts are balanced. If it is absent or empty, `ingress` is used. */
  readonly resourceRef?: ResourceReference;
  readonly ingress?: EmbeddedIngress;
}

/** How the clusters in an answer are chosen. */
export interface GslbStrategy {
  readonly type?: string;
  readonly weight?: Readonly<Record<string, number>>;
  readonly primaryGeoTag?: string;
  readonly dnsTtlSeconds?: number;
  readonly splitBrainThresholdSeconds?: number;
}

/** An object reference and a label selector in one. A name wins over a selector. */
export interface ResourceReference extends LabelSelectorSpec {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly name?: string;
  readonly namespace?: string;
  readonly fieldPath?: string;
  readonly resourceVersion?: string;
  readonly uid?: string;
}

/** An Ingress spec, except that the default backend is called `backend` and each rule requires `http`. */
export interface EmbeddedIngress {
  readonly ingressClassName?: string;
  readonly backend?: EmbeddedBackend;
  readonly tls?: readonly { readonly hosts?: readonly string[]; readonly secretName?: string }[];
  readonly rules?: readonly EmbeddedRule[];
}

/** A host of an embedded Ingress and its paths. */
export interface EmbeddedRule {
  readonly host?: string;
  readonly http: {
    readonly paths: readonly {
      readonly path?: string;
      readonly pathType: string;
      readonly backend: EmbeddedBackend;
    }[];
  };
}

/** The backend of a path in an embedded Ingress. */
export interface EmbeddedBackend {
  readonly service?: {
    readonly name: string;
    readonly port?: { readonly name?: string; readonly number?: number };
  };
  readonly resource?: { readonly apiGroup?: string; readonly kind: string; readonly name: string };
}

/** `geoTag`, `healthyRecords` and `serviceHealth` are required by the schema whenever there is a status. */
export interface GslbStatus {
  readonly geoTag: string;
  readonly healthyRecords: Readonly<Record<string, readonly string[]>>;
  readonly serviceHealth: Readonly<Record<string, string>>;
  /** Hosts in server order, joined with a comma and a space. */
  readonly hosts?: string;
  /** The geo tags of the clusters that any host is answered from, joined like `hosts`. Absent if there are none. */
  readonly answeredFrom?: string;
  /** How many hosts the memory budget refuses. Absent if the Gslb is within the budget. */
  readonly overBudgetHosts?: number;
  readonly loadBalancer?: { readonly exposedIps?: readonly string[] };
  readonly servers?: readonly GslbServer[];
  readonly proxies?: readonly GslbProxy[];
  readonly gateways?: readonly GslbGateway[];
  readonly conditions?: readonly Condition[];
  readonly observedGeneration?: number;
}

/**
 * The Service of an ingress controller or Gateway, recorded so that it is still known once the addresses are cleared.
 */
export interface GslbProxy {
  /** `namespace/name` */
  readonly service: string;
  /** The route's parent that it serves, such as `Gateway infra/edge`. Absent for an Ingress. */
  readonly gateway?: string;
}

/** A Gateway of the referenced route, recorded so that it is still known while it or the route cannot be read. */
export interface GslbGateway {
  /** As in `GslbProxy.gateway`. */
  readonly name: string;
  /** The hosts that it accepts. Default: all. */
  readonly hosts?: readonly string[];
  /** Its IP addresses and load balancer names. Absent if they are unknown, unused or too many. */
  readonly addresses?: readonly string[];
}

/** A host and the Services behind it. */
export interface GslbServer {
  readonly host?: string;
  readonly services?: readonly { readonly name: string; readonly namespace: string }[];
}

/**
 * The condition types of a Gslb. They are independent, so an unhealthy backend never looks like an invalid spec.
 *
 * - `Accepted`: the spec and its hosts are valid, and no other Gslb owns the hosts.
 * - `ResolvedRefs`: the referenced objects and their addresses were found.
 * - `Programmed`: the DNSEndpoint matches the plan.
 * - `Healthy`: the local Services behind the hosts are healthy.
 * - `HealthChecksPassing` (only with an active check): every address is checked, and none fails.
 * - `PeersReachable`: every peer answers queries for the hosts.
 * - `PeersHaveGslb`: every peer that reports its hosts has a Gslb for these hosts too. `PeersCarry` is its deprecated name.
 * - `GeoReady` (`geoip` only): the DNS server has location data.
 * - `StrategyEffective` (added when it first becomes False): the strategy does not degrade to plain round robin.
 * - `PoliciesAgree` (added when it first becomes False): peers that publish a policy for the hosts have this one.
 * - `PeersEnforcePolicy` (added when it first becomes False): no peer publishes addresses that the annotations rule out.
 * - `AnswersAgree` (added when it first becomes False): peers that publish their answers give the same ones.
 * - `Diverted` (present only while True): a drain, a delay or the all-down policy shapes an answer.
 */
export type GslbConditionType =
  | "Accepted"
  | "ResolvedRefs"
  | "Programmed"
  | "Healthy"
  | "HealthChecksPassing"
  | "PeersReachable"
  | "PeersHaveGslb"
  | "PeersCarry"
  | "GeoReady"
  | "StrategyEffective"
  | "PoliciesAgree"
  | "PeersEnforcePolicy"
  | "AnswersAgree"
  | "Diverted";

/** Whether a host needs any of its Services to be healthy, or all of them. */
export type ServiceHealthPolicy = "Any" | "All";
