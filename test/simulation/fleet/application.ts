import type {
  EndpointSlice,
  Ingress,
  KubeObject,
  LoadBalancerIngress,
  ResourceType,
  Service,
} from "@meridian/kube";
import { zoneName, type Tag } from "./fleet-map.ts";
import { annotationsOf, specOf, type GslbStrategySpec, type HostPolicy } from "./host-policy.ts";

/** An application that any cluster may run. Its Kubernetes objects all share its name. */
export interface Application {
  readonly name: string;
  /** The host in the Ingress. May be a wildcard. */
  readonly host: string;
  /** The name that clients query. For a wildcard host, a name that the wildcard matches. */
  readonly queryName: string;
  /** The load-balanced zone that contains the host. */
  readonly zone: string;
  /** The addresses that each cluster's load balancer may have. The scenario assigns a subset of them. */
  readonly targets: Readonly<Record<Tag, readonly string[]>>;
}

/** The fields of a Gslb that the simulator uses. */
export interface GslbObject extends KubeObject {
  readonly spec?: { readonly strategy?: GslbStrategySpec; readonly resourceRef?: object };
  readonly status?: { readonly conditions?: readonly GslbCondition[] };
}

export interface GslbCondition {
  readonly type: string;
  readonly status: string;
  readonly reason: string;
  readonly message: string;
}

export const namespaceName = "demo";

const type = (group: string, plural: string, kind: string): ResourceType => ({
  group,
  version: group === "k8gb.io" ? "v1beta1" : group === "externaldns.k8s.io" ? "v1alpha1" : "v1",
  plural,
  kind,
  namespaced: kind !== "Namespace" && kind !== "ZoneDelegation",
});

export const types: Readonly<
  Record<
    "namespace" | "service" | "configMap" | "secret" | "zone" | "slice" | "ingress" | "gslb" | "endpoint",
    ResourceType
  >
> = {
  namespace: type("", "namespaces", "Namespace"),
  service: type("", "services", "Service"),
  configMap: type("", "configmaps", "ConfigMap"),
  secret: type("", "secrets", "Secret"),
  slice: type("discovery.k8s.io", "endpointslices", "EndpointSlice"),
  ingress: type("networking.k8s.io", "ingresses", "Ingress"),
  gslb: type("k8gb.io", "gslbs", "Gslb"),
  zone: type("k8gb.io", "zonedelegations", "ZoneDelegation"),
  endpoint: type("externaldns.k8s.io", "dnsendpoints", "DNSEndpoint"),
};

/** The storage key of an object in the application namespace. */
export function storeKey(of: ResourceType, name: string): string {
  return `${collectionKey(of)}${namespaceName}/${name}`;
}

/** The storage key prefix of a resource type. */
export function collectionKey(of: ResourceType): string {
  return `/registry/${of.group === "" ? "core" : of.group}/${of.plural}/`;
}

export function service(name: string): Service {
  return { ...head("v1", "Service", name), spec: { ports: [{ name: "http", port: 80 }] } };
}

/** The number of endpoints of an application's Service. */
export const endpointCount = 4;

/** An EndpointSlice with one endpoint for each value of `readiness`. */
export function slice(name: string, ...readiness: readonly boolean[]): EndpointSlice {
  const { metadata, ...rest } = head("discovery.k8s.io/v1", "EndpointSlice", name);
  return {
    ...rest,
    metadata: { ...metadata, labels: { "kubernetes.io/service-name": name } },
    addressType: "IPv4",
    endpoints: readiness.map((ready, index) => ({
      addresses: [`10.244.0.${index + 1}`],
      conditions: { ready },
    })),
    ports: [{ name: "http", port: 8080 }],
  };
}

export function ingress(name: string, host: string): Ingress {
  const backend = { service: { name, port: { name: "http" } } };
  return {
    ...head("networking.k8s.io/v1", "Ingress", name),
    spec: { rules: [{ host, http: { paths: [{ path: "/", pathType: "Prefix", backend }] } }] },
  };
}

export function loadBalancerStatus(targets: readonly string[]): {
  readonly loadBalancer: { readonly ingress: readonly LoadBalancerIngress[] };
} {
  return { loadBalancer: { ingress: targets.map((ip) => ({ ip })) } };
}

export function gslb(name: string, policy: HostPolicy): GslbObject {
  const { metadata, ...rest } = head("k8gb.io/v1beta1", "Gslb", name);
  const strategy = specOf(policy);
  return {
    ...rest,
    metadata: { ...metadata, annotations: annotationsOf(policy) },
    spec: { resourceRef: { apiVersion: "networking.k8s.io/v1", kind: "Ingress", name }, strategy },
  };
}

/** A DNSEndpoint with which a tenant tries to take over names that belong to other objects. */
export function hijackingEndpoint(
  name: string,
  hosts: readonly string[],
): KubeObject & { readonly spec: object } {
  const { metadata, ...rest } = head("externaldns.k8s.io/v1alpha1", "DNSEndpoint", name);
  const names = hosts.flatMap((host) => [host, `localtargets-${host}`]);
  return {
    ...rest,
    metadata: { ...metadata, labels: { "k8gb.io/dnstype": "local" } },
    spec: {
      endpoints: [
        ...names.map((dnsName) => ({ dnsName, recordType: "A", recordTTL: 5, targets: ["203.0.113.66"] })),
        { dnsName: zoneName, recordType: "NS", recordTTL: 5, targets: ["ns.thief.example"] },
      ],
    },
  };
}

function head(apiVersion: string, kind: string, name: string): KubeObject {
  return { apiVersion, kind, metadata: { namespace: namespaceName, name } };
}
