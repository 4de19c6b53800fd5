import type { LoadBalancerIngress, Service } from "@meridian/kube";
import { splitFamilies } from "../names/address-family.ts";
import { canonicalName } from "../names/dns-name.ts";
import type { RecordedReads } from "./reference-source.ts";

/** Only this many of a Service's addresses, labels and selector labels are indexed, because each takes memory and time. */
export const indexedMax = 1_000;
const loadBalancerKey = "type LoadBalancer";

/** A Service's external addresses: those of its load balancer, or else `spec.externalIPs`. */
export function externalAddresses(service: Service): readonly LoadBalancerIngress[] {
  const assigned = assignedAddresses(service);
  return assigned.length > 0 ? assigned : (service.spec?.externalIPs ?? []).map((ip) => ({ ip }));
}

export function hasExternalAddresses(service: Service): boolean {
  return assignedAddresses(service).length > 0 || (service.spec?.externalIPs ?? []).length > 0;
}

function assignedAddresses({ spec, status }: Service): readonly LoadBalancerIngress[] {
  return spec?.type === "LoadBalancer" ? (status?.loadBalancer?.ingress ?? []) : [];
}

/** Whether a Service can be reached from outside the cluster. */
export function isExposed(spec: Service["spec"]): boolean {
  return spec?.type === "LoadBalancer" || spec?.type === "NodePort" || (spec?.externalIPs ?? []).length > 0;
}

/** Index keys by which the Service in front of a proxy is found. Services without external access have none. */
export function exposedServiceKeys(service: Service): readonly string[] {
  const { metadata, spec = {} } = service;
  if (!isExposed(spec)) return [];
  const external = (spec.externalIPs ?? []).slice(0, indexedMax).map((ip) => ({ ip }));
  return [
    ...(spec.type === "LoadBalancer" ? [loadBalancerKey] : []),
    ...addressKeys([...assignedAddresses(service).slice(0, indexedMax), ...external]),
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

export function loadBalancerServices(reads: RecordedReads): readonly Service[] {
  return reads.exposedServices([loadBalancerKey]);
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
  return Object.keys(labels)
    .slice(0, indexedMax)
    .map((name) => `label ${name}=${labels[name]}`);
}
