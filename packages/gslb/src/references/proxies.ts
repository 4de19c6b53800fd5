import { objectKey, type KubeObject, type LoadBalancerIngress, type Service } from "@meridian/kube";
import type { ProxyPort } from "../decide/gslb-snapshot.ts";
import { memoizeOnList } from "../decide/memoize-on-list.ts";
import type { Gslb } from "../resources/gslb.ts";
import { proxiesMax } from "../resources/status-limits.ts";
import { servicesAt } from "./exposed-services.ts";
import { teardownOf, type Frontend } from "./kinds/reference-kind.ts";
import type { RecordedReads } from "./reference-source.ts";
import { candidatePorts, slicesServing, targetPortsIn, type ServicePort } from "./service-ports.ts";

/** The ports of a Service through which a host's traffic reaches a proxy. */
export interface Proxy {
  readonly service: Service;
  readonly ports: readonly ServicePort[];
}

/** Makes the test for the ports of one Service. */
type PortRule = (service: Service) => (port: ServicePort) => boolean;

/** The message of an outage is repeated for each host. */
export const servicesNamedMax = 10;
const httpPort: ProxyPort = { protocol: "TCP", numbers: [80, 443] };
const httpsPort: ProxyPort = { protocol: "TCP", numbers: [443, 80] };
const unknownPort: ProxyPort = { protocol: "TCP", numbers: [], isUnknown: true };

/** The port of a kind that names none. A host with a certificate is reached on 443, and any other on 80. */
export function webPort({ hasTls }: { readonly hasTls: boolean }): ProxyPort {
  return hasTls ? httpsPort : httpPort;
}

/**
 * Picks the proxies among Services that may share an address with unrelated ones. The first rule that matches decides.
 *
 * @param known the keys of Services that were identified before
 */
export function proxiesAmong(
  services: readonly Service[],
  { protocol, numbers, names = [], mayBeTargetPort = false, isUnknown = false }: ProxyPort,
  { reads, known = [] }: { readonly reads: RecordedReads; readonly known?: readonly string[] },
): readonly Proxy[] {
  if (isUnknown) return withAllPorts(services.filter(({ metadata }) => known.includes(objectKey(metadata))));
  const wantedNames = new Set(names);
  const targetsOf = ({ metadata }: Service): ((port: ServicePort) => readonly number[]) =>
    targetPortsIn(reads.sliceSummaries(objectKey(metadata)));
  const rules: PortRule[] = [
    () =>
      ({ name = "" }) =>
        wantedNames.has(name),
    ...numbers.map(
      (number): PortRule =>
        () =>
        ({ port }) =>
          port === number,
    ),
  ];
  if (mayBeTargetPort)
    rules.push(
      (service) => {
        const targets = targetsOf(service);
        return (port) => targets(port).some((target) => numbers.includes(target));
      },
      // Without Pods, nothing says which number a named target port stands for.
      (service) => {
        const targets = targetsOf(service);
        const isKnown = known.includes(objectKey(service.metadata));
        return (port) => targets(port).length === 0 && (isKnown || httpPort.numbers.includes(port.port));
      },
    );
  const candidates = services.flatMap((service) => {
    const all = service.spec?.ports ?? [];
    reads.spendOnService(objectKey(service.metadata), 8 + all.length);
    const ports = candidatePorts(all, { protocol, names, numbers: [...numbers, ...httpPort.numbers] });
    return ports.length > 0 ? { service, ports } : [];
  });
  for (const rule of rules) {
    const matching = candidates
      .map(({ service, ports }) => ({ service, ports: ports.filter(rule(service)) }))
      .filter(({ ports }) => ports.length > 0);
    if (matching.length > 0) return matching;
  }
  return [];
}

export function withAllPorts(services: readonly Service[]): readonly Proxy[] {
  return services.map((service) => ({ service, ports: service.spec?.ports ?? [] }));
}

/** Why none of these proxies serves. `undefined` if one may, or if there are none. */
export function proxyOutage(proxies: readonly Proxy[], reads: RecordedReads): string | undefined {
  if (proxies.length === 0 || !proxies.every((proxy) => isDown(proxy, reads))) return undefined;
  return keysOf(proxies)
    .slice(0, servicesNamedMax)
    .map((key) => `the proxy's Service ${key} has no ready endpoint`)
    .join("; ");
}

/** Whether EndpointSlices describe the proxy. A Service without them can be served by other means, such as eBPF. */
export function isTracked({ service }: Proxy, reads: RecordedReads): boolean {
  const slices = reads.sliceSummaries(objectKey(service.metadata));
  return Object.keys(service.spec?.selector ?? {}).length > 0
    ? slices.length > 0
    : memoizeOnList(slices, ["has endpoints"], () => slices.some(({ size }) => size > 0));
}

function isDown(proxy: Proxy, reads: RecordedReads): boolean {
  const { service, ports } = proxy;
  const names = ports.map(({ name = "" }) => name);
  const slices = reads.sliceSummaries(objectKey(service.metadata));
  const isUnready = (): boolean =>
    slicesServing(service, slices, names).every(({ ready }) => ready.length === 0);
  return (
    isTracked(proxy, reads) &&
    memoizeOnList(slices, ["unready", service.metadata.resourceVersion, names], isUnready)
  );
}

export function keysOf(proxies: readonly Proxy[]): readonly string[] {
  return [...new Set(proxies.map(({ service }) => objectKey(service.metadata)))];
}

/** Memoizes a function of Services. A proxy on every node has hundreds of addresses, all with the same Services. */
export function oncePerServices<T>(
  compute: (services: readonly Service[]) => T,
): (services: readonly Service[]) => T {
  const known = new Map<string, T>();
  return (services) =>
    known.getOrInsertComputed(services.map(({ metadata }) => objectKey(metadata)).join(), () =>
      compute(services),
    );
}

export interface ProxyAddresses {
  readonly gateway?: string;
  readonly addresses: readonly LoadBalancerIngress[];
  readonly port: ProxyPort;
}

/**
 * Finds the Services of a proxy, and whether all are down. Controllers publish the addresses of their own Service. When
 * their last Pod stops, some leave the addresses and others clear them, so the Gslb's status remembers the Services.
 */
export function proxyState(
  { gateway, addresses, port }: ProxyAddresses,
  { status }: Gslb,
  reads: RecordedReads,
): Pick<Frontend, "port" | "proxyOutage" | "proxies"> {
  const known = (status?.proxies ?? [])
    .slice(0, proxiesMax)
    .flatMap((proxy) => (proxy.gateway === gateway ? proxy.service : []));
  const candidates =
    addresses.length > 0
      ? addresses.map((address) => servicesAt(address, reads))
      : [known.flatMap((key) => reads.proxyService(key) ?? [])];
  const found = candidates.map(oncePerServices((services) => proxiesAmong(services, port, { reads, known })));
  const isIdentified = found.every((proxies) => proxies.length > 0);
  const proxies = [...new Set(found)].flat();
  return {
    port,
    proxies: keysOf(proxies),
    proxyOutage: isIdentified ? proxyOutage(proxies, reads) : undefined,
  };
}

/** The frontend of a Gateway that the cache budget omits, from the Services that the Gslb's status lists for it. */
export function ignoredFrontend(gateway: string, gslb: Gslb, reads: RecordedReads): Frontend {
  const state = proxyState({ gateway, addresses: [], port: unknownPort }, gslb, reads);
  return { gateway, isAssumed: gslb.status?.gateways === undefined, ...state };
}

/** The frontend of a kind whose hosts are served on port 80 or 443, at the addresses in its status. */
export function webFrontends(
  object: KubeObject,
  addresses: readonly LoadBalancerIngress[],
  { gslb, reads }: { readonly gslb: Gslb; readonly reads: RecordedReads },
): (host: { readonly hasTls: boolean }) => Frontend {
  const frontends = new Map<ProxyPort, Frontend>();
  const outage = teardownOf(object, addresses);
  return (host) => {
    const port = webPort(host);
    return frontends.getOrInsertComputed(port, () => ({
      ...proxyState({ addresses, port }, gslb, reads),
      outage,
    }));
  };
}
