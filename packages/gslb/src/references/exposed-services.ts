import type { LoadBalancerIngress, Service } from "@meridian/kube";
import { splitFamilies } from "../names/address-family.ts";
import { canonicalName } from "../names/dns-name.ts";
import type { RecordedReads } from "./reference-source.ts";

/** A Service's external addresses: those of its load balancer, or else `spec.externalIPs`. */
export function externalAddresses({ spec, status }: Service): readonly LoadBalancerIngress[] {
  const assigned = spec?.type === "LoadBalancer" ? (status?.loadBalancer?.ingress ?? []) : [];
  return assigned.length > 0 ? assigned : (spec?.externalIPs ?? []).map((ip) => ({ ip }));
}

/** Whether a Service can be reached from outside the cluster. */
export function isExposed(spec: Service["spec"]): boolean {
  return spec?.type === "LoadBalancer" || spec?.type === "NodePort" || (spec?.externalIPs ?? []).length > 0;
}

/** Index keys by which the Service in front of a proxy is found. Services without external access have none. */
export function exposedServiceKeys(service: Service): readonly string[] {
  const { metadata, spec = {} } = service;
  if (!isExposed(spec)) return [];
  return [
    ...addressKeys([...externalAddresses(service), ...(spec.externalIPs ?? []).map((ip) => ({ ip }))]),
    ...labelKeys(metadata.labels ?? {}),
    ...labelKeys(spec.selector ?? {}),
  ];
}

/** The exposed Services that have one of these labels, on themselves or in their Pod selector. */
export function servicesWithAnyLabel(
  labels: Readonly<Record<string, string>>,
  reads: RecordedReads,
): readonly Service[] {
  return reads.exposedServices(labelKeys(labels));
}

/** The exposed Services that have an address or a load balancer name. */
export function servicesAt(address: LoadBalancerIngress, reads: RecordedReads): readonly Service[] {
  return reads.exposedServices(addressKeys([address]));
}

function addressKeys(addresses: readonly LoadBalancerIngress[]): readonly string[] {
  return addresses
    .flatMap(({ ip, hostname }) => [ip, hostname])
    .flatMap((each) =>
      each ? [`address ${splitFamilies([each]).targets.AAAA[0] ?? canonicalName(each)}`] : [],
    );
}

function labelKeys(labels: Readonly<Record<string, string>>): readonly string[] {
  return Object.entries(labels).map(([name, value]) => `label ${name}=${value}`);
}
