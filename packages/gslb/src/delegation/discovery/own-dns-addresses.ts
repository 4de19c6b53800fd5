import {
  parseLabelSelector,
  type LabelSelector,
  type Ingress,
  type LoadBalancerIngress,
  type Service,
} from "@meridian/kube";
import type { OperatorConfig } from "../../config/operator-config.ts";
import { splitFamilies, type AddressFamily } from "../../names/address-family.ts";
import { knownAddresses, type AddressLookupState } from "../../references/addresses/exposed-addresses.ts";
import { namespaceOf } from "../../tasks/namespace-of.ts";

/** The `AddressCache` key for this cluster's DNS server. It has no slash, so it cannot collide with a Gslb's key. */
export const ownAddressKey = "own DNS server";

export type OwnAddressConfig = Pick<
  OperatorConfig,
  "dnsAddresses" | "exposedAddresses" | "dnsServiceType" | "podNamespace"
>;

export const ipSourceSelector: LabelSelector = parseLabelSelector("k8gb.io/ip-source=true");

export interface OwnAddressSources {
  readonly services: (namespace: string) => readonly Service[];
  /** The keys of the Ingresses that `ipSourceSelector` matches. */
  readonly labelledIngresses: () => readonly string[];
  readonly ingress: (key: string) => Ingress | undefined;
  readonly lookUp: (hostname: string) => AddressLookupState;
}

/** At least one address, IPv4 first, or the reason why there is none. IPv4 alone suffices if the AAAA lookup fails. */
export type OwnAddresses =
  | {
      readonly addresses: readonly string[];
      /** The lookup failed for this family, so it may have more addresses. */
      readonly unknownFamily?: AddressFamily;
      readonly problem?: undefined;
    }
  | { readonly addresses?: undefined; readonly unknownFamily?: undefined; readonly problem: string };

/**
 * The external IPv4 and IPv6 addresses of this cluster's DNS server, for its glue records. Configured addresses take
 * precedence. Otherwise they come from the DNS Service's load balancer or, for other Service types, from an
 * Ingress labelled `k8gb.io/ip-source=true`.
 */
export function ownDnsAddresses(config: OwnAddressConfig, sources: OwnAddressSources): OwnAddresses {
  if (config.dnsAddresses.length > 0) return found(config.dnsAddresses);
  if (config.exposedAddresses.length > 0) return found(config.exposedAddresses);
  return config.dnsServiceType === "LoadBalancer"
    ? ofDnsService(config.podNamespace, sources)
    : ofLabelledIngress(config.podNamespace, sources);
}

function ofDnsService(namespace: string, sources: OwnAddressSources): OwnAddresses {
  const labelled = sources.services(namespace).filter(isDnsService);
  // Some load balancers need one Service per protocol. Both then have the same address.
  const udp = labelled.filter(({ spec }) => spec?.ports?.some(({ protocol }) => protocol === "UDP"));
  const services = udp.length > 0 ? udp : labelled;
  const [service] = services;
  if (service === undefined || services.length > 1)
    return {
      problem: `expected exactly one UDP Service labelled app.kubernetes.io/name=coredns in namespace ${namespace}, found ${services.length}; correct the labels, or set MERIDIAN_DNS_ADDRESSES`,
    };
  if (service.spec?.type === "ClusterIP")
    return found(service.spec.clusterIPs ?? [service.spec.clusterIP ?? ""]);
  return ofLoadBalancer(service.status?.loadBalancer?.ingress ?? [], sources.lookUp);
}

/** Whether a Service in the operator's namespace is the DNS Service. */
export function isDnsService({ metadata: { labels } }: Service): boolean {
  return (
    labels?.["app.kubernetes.io/name"] === "coredns" && labels["app.kubernetes.io/component"] !== "metrics"
  );
}

function ofLoadBalancer(
  entries: readonly LoadBalancerIngress[],
  lookUp: OwnAddressSources["lookUp"],
): OwnAddresses {
  const each = entries.map((entry) => addressesOf(entry, lookUp));
  const problem = each.find((one) => one.problem !== undefined);
  if (problem !== undefined) return problem;
  const all = found(each.flatMap(({ addresses = [] }) => addresses));
  const unknownFamily = each.find((one) => one.unknownFamily !== undefined)?.unknownFamily;
  return all.problem !== undefined || unknownFamily === undefined ? all : { ...all, unknownFamily };
}

function addressesOf(entry: LoadBalancerIngress, lookUp: OwnAddressSources["lookUp"]): OwnAddresses {
  const { hostname = "", ip } = entry;
  if (hostname === "") return { addresses: ip === undefined ? [] : [ip] };
  const answer = lookUp(hostname);
  if (answer.state === "known") return knownAddresses(answer);
  return answer.state === "pending"
    ? { problem: `waiting for ${hostname} to resolve` }
    : { problem: `failed to resolve ${hostname}: ${answer.verdict}` };
}

function ofLabelledIngress(operatorNamespace: string, sources: OwnAddressSources): OwnAddresses {
  const keys = sources.labelledIngresses().toSorted();
  // The operator's namespace wins, so that a tenant's label cannot redirect the zone.
  const key = keys.find((each) => namespaceOf(each) === operatorNamespace) ?? keys[0];
  const ingress = key === undefined ? undefined : sources.ingress(key);
  if (ingress === undefined)
    return {
      problem:
        "no Ingress is labelled k8gb.io/ip-source=true; label one, or set MERIDIAN_DNS_ADDRESSES or CLUSTER_EXPOSED_IPS",
    };
  return ofLoadBalancer(ingress.status?.loadBalancer?.ingress ?? [], sources.lookUp);
}

function found(addresses: readonly string[]): OwnAddresses {
  const { A, AAAA } = splitFamilies(addresses).targets;
  return A.length + AAAA.length > 0
    ? { addresses: [...A, ...AAAA] }
    : {
        problem:
          "this cluster's DNS server has no external address yet; check its load balancer, or set MERIDIAN_DNS_ADDRESSES",
      };
}
