import { objectKey, type Service } from "@meridian/kube";
import type { ProxyPort } from "../../../decide/gslb-snapshot.ts";
import {
  istioGatewayObjects,
  type IstioGateway,
  type IstioServer,
  type VirtualService,
} from "../../../resources/istio.ts";
import { hasExternalAddresses, loadBalancerServices, servicesWithAnyLabel } from "../../exposed-services.ts";
import { findObject, type Found } from "../../find-object.ts";
import { keysOf, proxiesAmong, proxyOutage, servicesNamedMax, webPort } from "../../proxies.ts";
import { addressesOfOnly, teardownOf, type Frontend, type ObjectAddresses } from "../reference-kind.ts";
import type { RecordedReads } from "../../reference-source.ts";
import { itemCost, valueCost } from "../../resolution-cost.ts";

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

export function boundGateways(
  { metadata, spec }: VirtualService,
  { cost }: RecordedReads,
): readonly string[] {
  cost.spend(16 * (spec?.gateways?.length ?? 0), "entries in spec.gateways");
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
    Object.keys(selector).length > 0 ? servicesWithAnyLabel(selector, reads) : loadBalancerServices(reads);
  reads.cost.spend(itemCost * valueCost(selector), "selector labels");
  const labelled = exposed.filter(({ metadata }) => containsLabels(metadata.labels ?? {}, selector));
  const selecting = exposed.filter(({ spec: { selector: pods = {} } = {} }) =>
    Object.keys(pods).length > 0 ? containsLabels(pods, selector) || containsLabels(selector, pods) : false,
  );
  const preferences = [
    labelled.filter(isLoadBalancer),
    labelled.filter(hasExternalAddresses),
    selecting.filter(isLoadBalancer),
    selecting.filter(hasExternalAddresses),
    labelled,
    selecting,
  ];
  return preferences.find((services) => services.length > 0) ?? [];
}

/** The addresses of a Gateway: those of its one Service. */
export function istioGatewayAddresses(gateway: IstioGateway, reads: RecordedReads): ObjectAddresses {
  return addressesOfOnly(gatewayServices(gateway, reads), {
    rule: `match spec.selector of Gateway ${objectKey(gateway.metadata)}`,
    remedy: "correct the selector or the Service",
  });
}

/** Whether a server of a Gateway gets traffic through any of these Services. */
export function serverState(
  server: IstioServer,
  services: readonly Service[],
  reads: RecordedReads,
): Frontend {
  const number = server.port?.number;
  const port: ProxyPort =
    number === undefined
      ? webPort({ hasTls: false })
      : { protocol: "TCP", numbers: [number], mayBeTargetPort: true };
  const states = services.map((service) => {
    const key = objectKey(service.metadata);
    const proxies = proxiesAmong([service], port, { reads, known: [key] });
    const lacksPort = number !== undefined && proxies.length === 0 && (service.spec?.ports ?? []).length > 0;
    const teardown = hasExternalAddresses(service) ? undefined : teardownOf(service, []);
    const outage = lacksPort ? `the proxy's Service ${key} has no port ${number}` : teardown;
    return { outage, proxies: outage === undefined ? proxies : [] };
  });
  const outages = states.map(({ outage }) => outage);
  if (outages.length > 0 && !outages.includes(undefined))
    return { outage: outages.slice(0, servicesNamedMax).join("; ") };
  const proxies = states.flatMap((state) => state.proxies);
  return { port, proxies: keysOf(proxies), proxyOutage: proxyOutage(proxies, reads) };
}

function containsLabels(labels: Labels, part: Labels): boolean {
  return Object.keys(part).every((name) => labels[name] === part[name]);
}

function isLoadBalancer({ spec }: Service): boolean {
  return spec?.type === "LoadBalancer";
}
