import { labelSelectorFromSpec, objectKey, type Service } from "@meridian/kube";
import { exposedAddressesAnnotation } from "../../../resources/gslb-annotations.ts";
import {
  istioGatewayObjects,
  type IstioGateway,
  type IstioServer,
  type VirtualService,
} from "../../../resources/istio.ts";
import { serviceObjects } from "../../../resources/object-kind.ts";
import { externalAddresses, serviceOutage, servicesWithAnyLabel } from "../../exposed-services.ts";
import { findObject, type Found } from "../../find-object.ts";
import { addressesFrom, addressProblem, teardownOf, type ObjectAddresses } from "../reference-kind.ts";
import type { RecordedReads } from "../../reference-source.ts";

type Labels = Readonly<Record<string, string>>;

/** The reserved Gateway name for all sidecars. */
export const meshGateway = "mesh";

/** Gateway references as `namespace/name`, or `mesh`. */
export function gatewayKeys(references: readonly string[], namespace: string): readonly string[] {
  const keys = references
    .filter((reference) => reference !== "")
    .map((reference) => {
      if (reference === meshGateway) return reference;
      if (reference.includes("/")) return reference.replace(/^\.\//, `${namespace}/`);
      // The oldest form is that of a Service: name.namespace.svc.cluster.local
      const [name = "", inNamespace = namespace] = reference.split(".");
      return `${inNamespace}/${name}`;
    });
  return [...new Set(keys)];
}

export function boundGateways({ metadata, spec }: VirtualService): readonly string[] {
  return gatewayKeys(spec?.gateways ?? [], metadata.namespace ?? "").filter((key) => key !== meshGateway);
}

export function findGateway(
  key: string,
  { metadata }: VirtualService,
  reads: RecordedReads,
): Found<IstioGateway> {
  return findObject(reads, istioGatewayObjects, { key, namedBy: `VirtualService ${objectKey(metadata)}` });
}

/**
 * The exposed Services in front of a Gateway's Pods. Pods are not read, so a Service matches by its own labels, as in
 * k8gb, or else by a Pod selector that contains the Gateway's or is contained in it.
 */
export function gatewayServices({ spec }: IstioGateway, reads: RecordedReads): readonly Service[] {
  const selector = spec?.selector ?? {};
  const exposed =
    Object.keys(selector).length > 0
      ? servicesWithAnyLabel(selector, reads)
      : reads.select(serviceObjects, labelSelectorFromSpec({})).filter(isLoadBalancer);
  const labelled = exposed.filter(({ metadata }) => containsLabels(metadata.labels ?? {}, selector));
  const selecting = exposed.filter(({ spec: { selector: pods = {} } = {} }) =>
    Object.keys(pods).length > 0 ? containsLabels(pods, selector) || containsLabels(selector, pods) : false,
  );
  const hasAddresses = (service: Service): boolean => externalAddresses(service).length > 0;
  const preferences = [
    labelled.filter(isLoadBalancer),
    labelled.filter(hasAddresses),
    selecting.filter(isLoadBalancer),
    selecting.filter(hasAddresses),
    labelled,
    selecting,
  ];
  return preferences.find((services) => services.length > 0) ?? [];
}

/** The addresses of a Gateway: those of its one Service. */
export function istioGatewayAddresses(gateway: IstioGateway, reads: RecordedReads): ObjectAddresses {
  const matching = gatewayServices(gateway, reads);
  const withAddresses = matching.filter((service) => externalAddresses(service).length > 0);
  if (withAddresses.length === 1) return addressesFrom(externalAddresses(withAddresses[0]!));
  if (withAddresses.length === 0 && matching.some(isLoadBalancer)) return addressesFrom([]);
  const names = withAddresses.map(({ metadata }) => objectKey(metadata)).join(", ");
  const problem = `exactly one Service with a load balancer or externalIPs must match spec.selector of Gateway ${objectKey(gateway.metadata)}, but ${names === "" ? "none does" : `${names} do`}; correct the selector or the Service, or annotate the Gslb with ${exposedAddressesAnnotation}`;
  // Adding a second Service must not withdraw the addresses of the first.
  return { ...addressProblem(problem), isUnknown: withAddresses.length > 1 };
}

/** Why a server of a Gateway gets no traffic through any of these Services, or `undefined` if it may. */
export function serverOutage(
  server: IstioServer,
  services: readonly Service[],
  reads: RecordedReads,
): string | undefined {
  const number = server.port?.number;
  const outages = services.map((service) => {
    const ports = (service.spec?.ports ?? []).flatMap(({ port, targetPort }) => [port, targetPort]);
    if (number !== undefined && ports.length > 0 && !ports.includes(number))
      return `the proxy's Service ${objectKey(service.metadata)} has no port ${number}`;
    return teardownOf(service, externalAddresses(service)) ?? serviceOutage(service, reads);
  });
  return outages.length === 0 || outages.includes(undefined) ? undefined : outages.join("; ");
}

export function containsLabels(labels: Labels, part: Labels): boolean {
  return Object.entries(part).every(([name, value]) => labels[name] === value);
}

function isLoadBalancer({ spec }: Service): boolean {
  return spec?.type === "LoadBalancer";
}
