import { objectKey, type LoadBalancerIngress, type Service } from "@meridian/kube";
import { readyEndpoints } from "../decide/health.ts";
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
    ...addressKeys(externalAddresses(service)),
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

/**
 * Why no proxy runs behind these addresses, or `undefined` if one may. Ingress and Gateway controllers publish the
 * addresses of their own Service, and most leave them in place when their last Pod stops.
 *
 * @param ports the proxy's ports, because unrelated Services can share an address
 */
export function outageAt(
  addresses: readonly LoadBalancerIngress[],
  ports: readonly (number | undefined)[],
  reads: RecordedReads,
): string | undefined {
  const outages = addresses.flatMap((address) => {
    const services = reads
      .exposedServices(addressKeys([address]))
      .filter(({ spec }) => (spec?.ports ?? []).some(({ port }) => ports.includes(port)));
    return services.length === 0 ? [undefined] : services.map((service) => serviceOutage(service, reads));
  });
  return outages.length === 0 || outages.includes(undefined) ? undefined : [...new Set(outages)].join("; ");
}

/** Why a Service in front of a proxy does not serve, or `undefined` if it may. */
export function serviceOutage(service: Service, reads: RecordedReads): string | undefined {
  const key = objectKey(service.metadata);
  const slices = reads.slicesOf(key, "readiness");
  // A Service without selector and endpoints can be served by other means, such as eBPF.
  const isTracked =
    Object.keys(service.spec?.selector ?? {}).length > 0
      ? slices.length > 0
      : slices.some(({ endpoints }) => (endpoints ?? []).length > 0);
  return isTracked && slices.every((slice) => readyEndpoints(slice) === 0)
    ? `the proxy's Service ${key} has no ready endpoint`
    : undefined;
}

function addressKeys(addresses: readonly LoadBalancerIngress[]): readonly string[] {
  return addresses
    .flatMap(({ ip, hostname }) => [ip, hostname])
    .flatMap((each) => (each ? [`address ${each}`] : []));
}

function labelKeys(labels: Readonly<Record<string, string>>): readonly string[] {
  return Object.entries(labels).map(([name, value]) => `label ${name}=${value}`);
}
