import { objectKey } from "@meridian/kube";
import type { ReferenceProblem } from "../../../decide/gslb-snapshot.ts";
import { exposedAddressesAnnotation } from "../../../resources/gslb-annotations.ts";
import type { Gslb } from "../../../resources/gslb.ts";
import { virtualServiceObjects, type IstioServer, type VirtualService } from "../../../resources/istio.ts";
import type { Steps } from "../../../tasks/steps.ts";
import { truncatedList } from "../../../text/phrases.ts";
import {
  boundGateways,
  findGateway,
  gatewayServices,
  meshGateway,
  istioGatewayAddresses,
  serverState,
} from "./istio-gateways.ts";
import { IstioRoutes, type FindDelegate, type Traffic } from "./istio-routes.ts";
import { ServerHosts, type ServerHost } from "./server-hosts.ts";
import { commonIstioHost } from "../listener-hosts.ts";
import {
  absenceOf,
  ignoredGatewayProblem,
  mergeAddresses,
  addressProblem,
  routed,
  addressesOfMissingGateway,
  type Frontend,
  type HostRouting,
  type ReferenceKind,
  type Routing,
} from "../reference-kind.ts";
import { lastAcceptedHosts } from "../../last-gateways.ts";
import { ignoredFrontend } from "../../proxies.ts";
import type { RecordedReads } from "../../reference-source.ts";
import { itemCost, textCost, type ResolutionCost } from "../../resolution-cost.ts";

/** An Istio VirtualService: its hosts are served by the Gateways that it is bound to. */
export const virtualServiceKind: ReferenceKind = {
  objects: virtualServiceObjects,
  routing: virtualServiceRouting,
  objectAddresses(object, { gslb, reads, gateways = boundGateways(object, reads) }) {
    if (gateways.length === 0)
      return addressProblem(
        `VirtualService ${objectKey(object.metadata)} has no Gateway in spec.gateways; add one, or annotate the Gslb with ${exposedAddressesAnnotation}`,
      );
    return mergeAddresses(
      gateways.map((key) => {
        const found = findGateway(key, object, reads);
        const addresses =
          found.is === "found"
            ? istioGatewayAddresses(found.object, reads)
            : addressesOfMissingGateway(found, gslb, key);
        reads.cost.spend(itemCost + addresses.entries.length, "Gateways and addresses");
        return addresses;
      }),
    );
  },
};

/** A Gateway that a VirtualService is bound to. */
interface Binding extends Pick<Traffic, "gateway" | "workload"> {
  /** The entries that the VirtualService may use, and that may accept a host. */
  readonly candidates: (host: string) => readonly ServerHost[];
  readonly frontendOf: (server: IstioServer) => Frontend;
  /** Set if the cache budget omits the Gateway. */
  readonly ignored?: ReferenceProblem;
}

const hostsAndServers = "combinations of hosts and Gateway servers";

/** A placeholder for a Gateway whose servers are unknown. */
const anyServer: IstioServer = { hosts: ["*"] };
const meshBinding: Binding = {
  gateway: meshGateway,
  workload: { label: () => undefined },
  candidates: () => [{ server: anyServer, name: "*", position: 0 }],
  frontendOf: () => ({}),
};

function* virtualServiceRouting(
  virtualService: VirtualService,
  gslb: Gslb,
  reads: RecordedReads,
): Steps<Routing> {
  const { cost } = reads;
  cost.setHostCount(virtualService.spec?.hosts?.length ?? 0);
  yield;
  const key = objectKey(virtualService.metadata);
  const gateways = boundGateways(virtualService, reads);
  const bindings = gateways.length === 0 ? [meshBinding] : [];
  for (const gateway of gateways) {
    const binding = bindingOf(gateway, virtualService, { gslb, reads });
    if (binding === "pending") return { is: "pending" };
    bindings.push(binding);
    yield;
  }

  const problems = new Map<string, ReferenceProblem>();
  const report = (problem: ReferenceProblem): void => {
    cost.spend(8 * textCost(problem.message), "errors");
    problems.set(problem.message, problem);
  };
  const ignored = bindings.flatMap((binding) => binding.ignored ?? []);
  ignored.forEach(report);
  const routes = new IstioRoutes(virtualService, delegateFinder(virtualService, reads, report), cost);
  const hosts: HostRouting[] = [];
  for (const host of virtualService.spec?.hosts ?? []) {
    if (isMeshName(host)) continue;
    const countBefore = hosts.length;
    for (const { frontend, ...traffic } of trafficOf(host, bindings, cost)) {
      const backends = routes.backends(traffic);
      // A Gateway without a route for the host must not contribute its addresses.
      const isRouted = backends.some(({ is }) => is !== "failure");
      hosts.push({ host: traffic.host, backends, ...(isRouted && { frontend }) });
      yield;
    }
    if (hosts.length > countBefore) continue;
    if (ignored.length === 0)
      report({
        reason: "NoMatchingListenerHostname",
        message: `no server of Gateway ${truncatedList(gateways, 10)} accepts host ${host} from VirtualService ${key}; correct the Gateway's spec.servers[].hosts, or the VirtualService's spec.hosts or spec.exportTo`,
      });
    hosts.push({ host, backends: [] });
    yield;
  }
  const ignoredGateways = bindings.flatMap((binding) =>
    binding.ignored ? { name: binding.gateway, keepsHosts: true } : [],
  );
  return { ...routed(hosts, [...problems.values()]), ignoredGateways };
}

function bindingOf(
  gateway: string,
  virtualService: VirtualService,
  { gslb, reads }: { readonly gslb: Gslb; readonly reads: RecordedReads },
): Binding | "pending" {
  const found = findGateway(gateway, virtualService, reads);
  if (found.is === "pending") return "pending";
  const ignored = ignoredGatewayProblem(found);
  if (ignored !== undefined) {
    const frontend = ignoredFrontend(gateway, gslb, reads);
    const hosts = ServerHosts.of([{ hosts: lastAcceptedHosts(gslb, gateway, reads) }]);
    const candidates: Binding["candidates"] = (host) => hosts.candidates(host, ["*"]);
    return { ...meshBinding, gateway, ignored, candidates, frontendOf: () => frontend };
  }
  if (found.is === "missing")
    return { ...meshBinding, gateway, frontendOf: () => ({ gateway, outage: absenceOf(found) }) };

  const { servers = [], selector } = found.object.spec ?? {};
  const services = gatewayServices(found.object, reads);
  const frontends = new Map<IstioServer, Frontend>();
  const only = services.length === 1 ? services[0] : undefined;
  reads.cost.spend(virtualService.spec?.exportTo?.length ?? 0, "entries in spec.exportTo");
  const isExported = only === undefined || isExportedTo(virtualService, only.metadata.namespace ?? "");
  const { namespace = "" } = virtualService.metadata;
  const namespaces = ["*", namespace, ...(gateway.startsWith(`${namespace}/`) ? ["."] : [])];
  const hosts = ServerHosts.of(servers.length > 0 ? servers : [anyServer]);
  return {
    gateway,
    candidates: (host) => (isExported ? hosts.candidates(host, namespaces) : []),
    workload: {
      namespace: only?.metadata.namespace,
      label: (name) => only?.spec?.selector?.[name] ?? selector?.[name],
    },
    frontendOf: (server) =>
      frontends.getOrInsertComputed(server, () => ({ gateway, ...serverState(server, services, reads) })),
  };
}

/** The servers that accept a host. If a wildcard matches a specific name, the specific name is used. */
function* trafficOf(
  host: string,
  bindings: readonly Binding[],
  cost: ResolutionCost,
): Iterable<Traffic & { readonly frontend: Frontend }> {
  cost.spend(bindings.length, hostsAndServers);
  for (const { gateway, workload, candidates, frontendOf } of bindings)
    for (const { server, name } of candidates(host)) {
      cost.spend(Math.max(textCost(name), textCost(host)), hostsAndServers);
      const common = commonIstioHost(name, host);
      if (common === undefined) continue;
      cost.spend(itemCost, hostsAndServers);
      yield { gateway, workload, server, host: common, frontend: frontendOf(server) };
    }
}

function delegateFinder(
  { metadata }: VirtualService,
  reads: RecordedReads,
  report: (problem: ReferenceProblem) => void,
): FindDelegate {
  const { namespace: rootNamespace = "" } = metadata;
  const find = (key: string): VirtualService | undefined => {
    const delegate = reads.get(virtualServiceObjects, key);
    const isUsable =
      delegate !== undefined &&
      (delegate.spec?.hosts ?? []).length === 0 &&
      isExportedTo(delegate, rootNamespace);
    if (isUsable) return delegate;
    report({
      reason: "InvalidBackend",
      message: `VirtualService ${objectKey(metadata)} delegates to ${key}, which must exist, have no spec.hosts and be exported to namespace ${rootNamespace}`,
    });
    return undefined;
  };
  const found = new Map<string, VirtualService | undefined>();
  return ({ name, namespace }) => {
    const key = `${namespace || rootNamespace}/${name}`;
    if (!found.has(key)) found.set(key, find(key));
    return found.get(key);
  };
}

function isExportedTo({ metadata, spec }: VirtualService, namespace: string): boolean {
  const { exportTo = [] } = spec ?? {};
  return (
    exportTo.length === 0 ||
    exportTo.some((each) => each === "*" || (each === "." ? metadata.namespace : each) === namespace)
  );
}

/** Names that only Pods of the mesh use: `reviews`, `reviews.demo.svc.cluster.local`. */
function isMeshName(host: string): boolean {
  const labels = host.split(".");
  return (labels.length === 1 && host !== "*") || labels[2] === "svc";
}
