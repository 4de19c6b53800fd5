import { objectKey } from "@meridian/kube";
import { getOrInsert } from "@meridian/runtime/internal";
import type { ReferenceProblem } from "../../../decide/gslb-snapshot.ts";
import { exposedAddressesAnnotation } from "../../../resources/gslb-annotations.ts";
import { virtualServiceObjects, type IstioServer, type VirtualService } from "../../../resources/istio.ts";
import {
  boundGateways,
  findGateway,
  gatewayServices,
  meshGateway,
  istioGatewayAddresses,
  serverState,
} from "./istio-gateways.ts";
import { IstioRoutes, type FindDelegate, type Traffic } from "./istio-routes.ts";
import { commonIstioHost } from "../listener-hosts.ts";
import {
  absenceOf,
  mergeAddresses,
  addressProblem,
  routed,
  addressesOfMissing,
  type Frontend,
  type HostRouting,
  type ReferenceKind,
  type Routing,
} from "../reference-kind.ts";
import type { RecordedReads } from "../../reference-source.ts";

/** An Istio VirtualService: its hosts are served by the Gateways that it is bound to. */
export const virtualServiceKind: ReferenceKind = {
  objects: virtualServiceObjects,
  routing: (object, _gslb, reads) => virtualServiceRouting(object, reads),
  objectAddresses(object, { reads, gateways = boundGateways(object) }) {
    if (gateways.length === 0)
      return addressProblem(
        `VirtualService ${objectKey(object.metadata)} has no Gateway in spec.gateways; add one, or annotate the Gslb with ${exposedAddressesAnnotation}`,
      );
    return mergeAddresses(
      gateways.map((key) => {
        const found = findGateway(key, object, reads);
        return found.is === "found" ? istioGatewayAddresses(found.object, reads) : addressesOfMissing(found);
      }),
    );
  },
};

/** A Gateway that a VirtualService is bound to. */
interface Binding extends Pick<Traffic, "gateway" | "workload"> {
  readonly servers: readonly IstioServer[];
  readonly frontendOf: (server: IstioServer) => Frontend;
}

/** A placeholder for a Gateway whose servers are unknown. */
const anyServer: IstioServer = { hosts: ["*"] };
const meshBinding: Binding = {
  gateway: meshGateway,
  workload: { labels: {} },
  servers: [anyServer],
  frontendOf: () => ({}),
};

function virtualServiceRouting(virtualService: VirtualService, reads: RecordedReads): Routing {
  const key = objectKey(virtualService.metadata);
  const gateways = boundGateways(virtualService);
  const bindings =
    gateways.length === 0 ? [meshBinding] : gateways.map((each) => bindingOf(each, virtualService, reads));
  if (!bindings.every((binding) => binding !== "pending")) return { is: "pending" };

  const problems = new Map<string, ReferenceProblem>();
  const report = (problem: ReferenceProblem): void => void problems.set(problem.message, problem);
  const routes = new IstioRoutes(virtualService, delegateFinder(virtualService, reads, report));
  const hosts = (virtualService.spec?.hosts ?? [])
    .filter((host) => !isMeshName(host))
    .flatMap((host): readonly HostRouting[] => {
      const arriving = bindings.flatMap((binding) => trafficOf(host, binding, virtualService));
      if (arriving.length === 0)
        report({
          reason: "NoMatchingListenerHostname",
          message: `no server of Gateway ${gateways.join(", ")} accepts host ${host} from VirtualService ${key}; correct the Gateway's spec.servers[].hosts, or the VirtualService's spec.hosts or spec.exportTo`,
        });
      const rules = arriving.map(({ frontend, ...traffic }) => {
        const backends = routes.backends(traffic);
        // A Gateway without a route for the host must not contribute its addresses.
        return backends.every(({ is }) => is === "failure")
          ? { host: traffic.host, backends }
          : { host: traffic.host, backends, frontend };
      });
      return rules.length > 0 ? rules : [{ host, backends: [] }];
    });
  return routed(hosts, [...problems.values()]);
}

function bindingOf(
  gateway: string,
  virtualService: VirtualService,
  reads: RecordedReads,
): Binding | "pending" {
  const found = findGateway(gateway, virtualService, reads);
  if (found.is === "pending") return "pending";
  if (found.is === "missing")
    return { ...meshBinding, gateway, frontendOf: () => ({ gateway, outage: absenceOf(found) }) };

  const { servers = [], selector } = found.object.spec ?? {};
  const services = gatewayServices(found.object, reads);
  const frontends = new Map<IstioServer, Frontend>();
  const only = services.length === 1 ? services[0] : undefined;
  return {
    gateway,
    servers: servers.length > 0 ? servers : [anyServer],
    workload: { namespace: only?.metadata.namespace, labels: { ...selector, ...only?.spec?.selector } },
    frontendOf: (server) =>
      getOrInsert(frontends, server, () => ({ gateway, ...serverState(server, services, reads) })),
  };
}

/** The servers of a Gateway that accept a host. If a wildcard matches a specific name, the specific name is used. */
function trafficOf(
  host: string,
  { servers, frontendOf, ...binding }: Binding,
  virtualService: VirtualService,
): readonly (Traffic & { readonly frontend: Frontend })[] {
  const { namespace } = binding.workload;
  if (namespace !== undefined && !isExportedTo(virtualService, namespace)) return [];
  const [gatewayNamespace] = binding.gateway.split("/");
  return servers.flatMap((server) =>
    (server.hosts ?? []).flatMap((entry) => {
      const [from = "", name = ""] = entry.includes("/") ? entry.split("/") : ["*", entry];
      const isSelected =
        from === "*" || (from === "." ? gatewayNamespace : from) === virtualService.metadata.namespace;
      const common = isSelected ? commonIstioHost(name, host) : undefined;
      return common === undefined ? [] : [{ ...binding, server, host: common, frontend: frontendOf(server) }];
    }),
  );
}

function delegateFinder(
  { metadata }: VirtualService,
  reads: RecordedReads,
  report: (problem: ReferenceProblem) => void,
): FindDelegate {
  const { namespace: rootNamespace = "" } = metadata;
  return ({ name, namespace }) => {
    const key = `${namespace || rootNamespace}/${name}`;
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
