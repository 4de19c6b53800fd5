import { findCondition, objectKey, type LoadBalancerIngress } from "@meridian/kube";
import type { Gslb } from "../../../resources/gslb.ts";
import { serviceObjects } from "../../../resources/object-kind.ts";
import {
  openShiftRouteObjects,
  type OpenShiftRoute,
  type RouterStatus,
} from "../../../resources/openshift.ts";
import { joinMessages } from "../../../text/short-text.ts";
import { failure, isAcmeChallenge, type Backend } from "../../backend.ts";
import { externalAddresses } from "../../exposed-services.ts";
import { proxyState, webPort } from "../../proxies.ts";
import type { RecordedReads } from "../../reference-source.ts";
import { conditionText } from "../gateway-api/gateway-status.ts";
import { addressesFrom, routed, type ReferenceKind, type Routing } from "../reference-kind.ts";

/** An OpenShift Route: one host, served by the routers that admit it. */
export const openShiftRouteKind: ReferenceKind = {
  objects: openShiftRouteObjects,
  routing: routeRouting,
  objectAddresses(route: OpenShiftRoute, { reads, gateways }) {
    const routers = routersOf(route).filter(
      (router) => gateways?.includes(nameOf(router)) ?? refusalOf(router) === undefined,
    );
    return addressesFrom(routers.flatMap((router) => addressesOf(router, reads)));
  },
  relevantStatus: (route: OpenShiftRoute) =>
    routersOf(route).map((router) => [
      nameOf(router),
      router.host,
      router.routerCanonicalHostname,
      refusalOf(router),
    ]),
};

/** The namespace in which the Ingress Operator creates the Service `router-<name>` for each router. */
const routerNamespace = "openshift-ingress";
/** All routers are resolved in one step. */
const routersMax = 100;

function routeRouting(route: OpenShiftRoute, gslb: Gslb, reads: RecordedReads): Routing {
  const { host: specHost = "", wildcardPolicy, tls } = route.spec ?? {};
  const routers = routersOf(route);
  // With `spec.subdomain`, each router chooses the host.
  const hostAt = (router: RouterStatus | undefined): string => {
    const host = specHost || (router?.host ?? "");
    return wildcardPolicy === "Subdomain" ? host.replace(/^[^.]+/, "*") : host;
  };
  const backends = backendsOf(route);
  const port = webPort({ hasTls: tls !== undefined });
  if (routers.length === 0) return routed([{ host: hostAt(undefined), backends, frontend: { port } }]);

  const admitting = routers.filter((router) => refusalOf(router) === undefined);
  if (admitting.length === 0) {
    const message = `Route ${objectKey(route.metadata)} is not admitted by any router: ${joinMessages(routers.map(refusalOf).filter((each) => each !== undefined))}`;
    const hosts = routers.map((router) => ({ host: hostAt(router), backends: [] }));
    return routed(hosts, [{ reason: "RouteNotAccepted", message }]);
  }
  return routed(
    admitting.map((router) => {
      const gateway = nameOf(router);
      const proxy = proxyState({ gateway, addresses: addressesOf(router, reads), port }, gslb, reads);
      return { host: hostAt(router), backends, frontend: { ...proxy, gateway } };
    }),
  );
}

function backendsOf({ metadata: { namespace = "" }, spec = {} }: OpenShiftRoute): readonly Backend[] {
  if (isAcmeChallenge(spec.path)) return [];
  const targets = [spec.to ?? [], spec.alternateBackends ?? []].flat().filter(({ weight }) => weight !== 0);
  if (targets.length === 0) return failure;
  return targets.map(({ name }) => ({
    is: "service",
    namespace,
    name,
    containerPort: spec.port?.targetPort,
  }));
}

function routersOf({ status }: OpenShiftRoute): readonly RouterStatus[] {
  return status?.ingress?.slice(0, routersMax) ?? [];
}

function nameOf({ routerName = "" }: RouterStatus): string {
  return `router ${routerName}`;
}

function refusalOf(router: RouterStatus): string | undefined {
  const admitted = findCondition(router.conditions, "Admitted");
  return admitted?.status === "False" ? `${nameOf(router)} reports ${conditionText(admitted)}` : undefined;
}

/** A router on the host network has no external Service. */
function addressesOf(
  { routerName, routerCanonicalHostname: hostname }: RouterStatus,
  reads: RecordedReads,
): readonly LoadBalancerIngress[] {
  const service = reads.get(serviceObjects, `${routerNamespace}/router-${routerName}`);
  const addresses = service === undefined ? [] : externalAddresses(service);
  return addresses.length > 0 || !hostname ? addresses : [{ hostname }];
}
