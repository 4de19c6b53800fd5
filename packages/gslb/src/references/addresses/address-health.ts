import { objectKey, type LoadBalancerIngress, type Service } from "@meridian/kube";
import type { ExposedOutcome, ProxyHealth, ReferenceOutcome, Server } from "../../decide/gslb-snapshot.ts";
import { familyOf } from "../../names/address-family.ts";
import {
  healthCheckAnnotations,
  ignoreDataPlaneAnnotation,
  isAnnotationTrue,
} from "../../resources/gslb-annotations.ts";
import type { Gslb, GslbProxy } from "../../resources/gslb.ts";
import { proxiesMax } from "../../resources/status-limits.ts";
import { truncatedList } from "../../text/phrases.ts";
import { joinMessages } from "../../text/short-text.ts";
import { servicesAt } from "../exposed-services.ts";
import { isTracked, oncePerServices, proxiesAmong, proxyOutage, withAllPorts } from "../proxies.ts";
import type { RecordedReads } from "../reference-source.ts";
import { itemCost } from "../resolution-cost.ts";
import { objectSource } from "./exposed-addresses.ts";

type Resolved = Extract<ReferenceOutcome, { kind: "resolved" }>;
type DataPlane = NonNullable<Server["dataPlane"]>;

interface AddressFacts {
  readonly reads: RecordedReads;
  readonly exposed: ExposedOutcome;
  /** The addresses that are used while the current ones are unknown. */
  readonly lastKnown: readonly string[];
}

interface Verdict extends ProxyHealth {
  readonly unchecked: readonly string[];
}

const addressesNamedMax = 4;

/** Adds the state of the proxies at a Gslb's addresses to its reference. */
export function withProxyHealth(
  gslb: Gslb,
  reference: ReferenceOutcome,
  facts: AddressFacts,
): ReferenceOutcome {
  if (reference.kind === "failed")
    return reference.gone
      ? reference
      : { ...reference, proxyHealth: lastProxyHealth(gslb, gslb.status?.proxies, facts) };
  const judged = withAddressHealth(reference, facts);
  if (judged.servers.every(({ outage }) => outage === undefined)) return judged;
  // Prefer the stored list, because k8gb's CRD prunes it.
  const proxies = gslb.status?.servers?.length ? gslb.status.proxies : reference.proxies;
  const lastHealth = lastProxyHealth(gslb, proxies, facts);
  // A host that no listener accepts has no data plane, and stays down when the proxy recovers.
  const downByProxy = reference.servers.flatMap(({ host, dataPlane }) =>
    dataPlane !== undefined && lastHealth(host).outage !== undefined ? host : [],
  );
  return { ...judged, downByProxy: new Set(downByProxy) };
}

/** Judges each address of each host by the Service that carries the host's traffic there, wherever the address comes from. */
export function withAddressHealth(reference: Resolved, facts: AddressFacts): Resolved {
  return facts.reads.cost.inOneStep(
    () => judgeHosts(reference, facts),
    (error) => {
      const message = `the proxy is not checked at each address, because the Gslb ${error.message}; use fewer addresses, or fewer Services and ports at them`;
      return { ...reference, problems: [...(reference.problems ?? []), { reason: "TooComplex", message }] };
    },
  );
}

function judgeHosts(reference: Resolved, facts: AddressFacts): Resolved {
  const known = reference.proxies?.map(({ service }) => service) ?? [];
  /** Many hosts share their data plane and their addresses. */
  const verdicts = new Map<ExposedOutcome, Map<DataPlane, Verdict>>();
  const servers = reference.servers.map((server): Server => {
    const { dataPlane, outage: before, ...rest } = server;
    if (dataPlane === undefined) return server;
    const exposed = facts.exposed.hosts?.get(server.host) ?? facts.exposed;
    const ofAddresses = verdicts.getOrInsertComputed(exposed, () => new Map<DataPlane, Verdict>());
    const { outage, downAddresses } = ofAddresses.getOrInsertComputed(dataPlane, () =>
      judge({ dataPlane, outage: before, known }, { ...facts, exposed }),
    );
    if (outage === before && downAddresses === undefined) return server;
    return { ...rest, ...(outage !== undefined && { outage }), ...(downAddresses && { downAddresses }) };
  });

  const all = [...verdicts.values()].flatMap((each) => [...each.values()]);
  const down = new Map(all.flatMap(({ downAddresses = {} }) => Object.entries(downAddresses)));
  const problems = [...down].map(([address, why]) => ({
    reason: "DataPlaneUnavailable" as const,
    message: `address ${address} is withdrawn: ${why}`,
  }));
  const unchecked = [...new Set(all.flatMap((verdict) => verdict.unchecked))];
  return {
    ...reference,
    servers,
    ...(problems.length > 0 && { problems: [...(reference.problems ?? []), ...problems] }),
    ...(unchecked.length > 0 && { notes: [...(reference.notes ?? []), uncheckedText(unchecked)] }),
  };
}

function judge(
  host: {
    readonly dataPlane: DataPlane;
    readonly outage: string | undefined;
    readonly known: readonly string[];
  },
  { reads, exposed, lastKnown }: AddressFacts,
): Verdict {
  const { dataPlane, known } = host;
  const addresses = addressesInUse(exposed, lastKnown);
  if (addresses.length === 0)
    return { ...(host.outage !== undefined && { outage: host.outage }), unchecked: [] };

  // A listed address without a Service of its own is taken to lead to the object's proxy, as with NAT.
  const leadsToKnownProxy = dataPlane.hasKnownProxy && exposed.source !== objectSource;
  const down = new Map<string, string>();
  const unchecked: string[] = [];
  const stateOf = oncePerServices((services) => {
    reads.cost.spend(itemCost * dataPlane.ports.length, "combinations of addresses and listeners");
    const proxies = dataPlane.ports.flatMap((port) => proxiesAmong(services, port, { reads, known }));
    if (proxies.length === 0) return { why: host.outage, isChecked: leadsToKnownProxy };
    return { why: proxyOutage(proxies, reads), isChecked: proxies.every((each) => isTracked(each, reads)) };
  });
  for (const ip of addresses) {
    const address = loadBalancerAt(ip, exposed);
    const { why, isChecked } = stateOf(servicesAt(address, reads));
    if (why !== undefined) down.set(ip, why);
    else if (!isChecked) unchecked.push(address.hostname ?? ip);
  }
  const health = proxyHealth(addresses, down);
  return { ...health, unchecked: health.outage === undefined ? unchecked : [] };
}

/**
 * Judges a Gslb's addresses without its referenced object, by the proxies that its status lists. The ports of its hosts are
 * unknown, so a proxy is down only if it has no ready endpoint at all.
 */
function lastProxyHealth(
  gslb: Gslb,
  listed: readonly GslbProxy[] | undefined,
  { reads, exposed, lastKnown }: AddressFacts,
): (host: string) => ProxyHealth {
  const known = new Set(listed?.slice(0, proxiesMax).map(({ service }) => service));
  if (known.size === 0 || isAnnotationTrue(gslb, ignoreDataPlaneAnnotation)) return () => ({});
  const outageOf = oncePerServices((atAddress) => {
    // The name that an address was resolved from is no longer known.
    const services =
      atAddress.length > 0
        ? atAddress.filter(({ metadata }) => known.has(objectKey(metadata)))
        : [...known].flatMap((key) => reads.proxyService(key) ?? []).filter(hasLoadBalancerName);
    return proxyOutage(withAllPorts(services), reads);
  });
  const judgeAddresses = (own: ExposedOutcome): ProxyHealth => {
    // A host that falls back to the addresses that it publishes is not judged, because a withdrawn one could not return.
    const addresses = addressesInUse(own, own === exposed ? lastKnown : []);
    const down = new Map<string, string>();
    for (const ip of addresses) {
      const why = outageOf(servicesAt(loadBalancerAt(ip, own), reads));
      if (why !== undefined) down.set(ip, why);
    }
    return proxyHealth(addresses, down);
  };
  const outcomes = new Set(exposed.hosts?.values() ?? [exposed]);
  const verdicts = reads.cost.inOneStep(
    () => new Map(Array.from(outcomes, (own) => [own, judgeAddresses(own)])),
    () => undefined,
  );
  return (host) => verdicts?.get(exposed.hosts?.get(host) ?? exposed) ?? {};
}

function hasLoadBalancerName({ status }: Service): boolean {
  return status?.loadBalancer?.ingress?.some(({ hostname }) => hostname !== undefined) === true;
}

function loadBalancerAt(ip: string, { hostnames }: ExposedOutcome): LoadBalancerIngress {
  const hostname = hostnames?.get(ip);
  return hostname === undefined ? { ip } : { ip, hostname };
}

function addressesInUse(
  { targets, unknownFamily }: ExposedOutcome,
  lastKnown: readonly string[],
): readonly string[] {
  const assumed = lastKnown.filter((each) => targets === undefined || familyOf(each) === unknownFamily);
  return [...new Set([...(targets?.A ?? []), ...(targets?.AAAA ?? []), ...assumed])];
}

/** @param down the reason for each address that is down */
function proxyHealth(addresses: readonly string[], down: ReadonlyMap<string, string>): ProxyHealth {
  if (down.size === 0) return {};
  // Most clients have no IPv6, so IPv6 addresses alone must not keep a dual-stack cluster in use.
  const ipv4 = addresses.filter((each) => familyOf(each) === "A");
  const isOutage = (ipv4.length > 0 ? ipv4 : addresses).every((each) => down.has(each));
  return isOutage
    ? { outage: joinMessages(new Set(down.values())) }
    : { downAddresses: Object.fromEntries(down) };
}

function uncheckedText(addresses: readonly string[]): string {
  return `the proxy at ${truncatedList(addresses, addressesNamedMax)} is not checked, because no Service with endpoints has that address and the host's port; only an active check (${healthCheckAnnotations.protocol}) covers it`;
}
