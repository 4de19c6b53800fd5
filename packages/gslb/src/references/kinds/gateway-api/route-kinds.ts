import { objectKey } from "@meridian/kube";
import type { ReferenceProblem } from "../../../decide/gslb-snapshot.ts";
import {
  grpcRouteObjects,
  httpRouteObjects,
  tcpRouteObjects,
  tlsRouteObjects,
  udpRouteObjects,
  type Route,
} from "../../../resources/gateway-api.ts";
import type { ObjectKind } from "../../../resources/object-kind.ts";
import { gatewayAddresses } from "./gateways.ts";
import { commonHost } from "../listener-hosts.ts";
import { annotatedHost, routed, type Frontend, type ReferenceKind, type Routing } from "../reference-kind.ts";
import { attachmentOf, type Attachment, type RouteContext } from "./route-attachments.ts";
import { routeBackends } from "./route-backends.ts";
import { parentsOf } from "./route-parents.ts";

/** The routes of the Gateway API. TCP and UDP have no host names, so an annotation of the Gslb gives one. */
export const routeKinds: readonly ReferenceKind[] = [
  routeKind(httpRouteObjects, { namesHosts: true }),
  routeKind(grpcRouteObjects, { namesHosts: true }),
  routeKind(tlsRouteObjects, { namesHosts: true }),
  routeKind(tcpRouteObjects, { namesHosts: false }),
  routeKind(udpRouteObjects, { namesHosts: false }),
];

function routeKind(objects: ObjectKind, { namesHosts }: { readonly namesHosts: boolean }): ReferenceKind {
  return {
    objects,
    routing(route: Route, gslb, reads) {
      if (namesHosts) return routeRouting(route, route.spec?.hostnames ?? [], { gslb, reads });
      const host = annotatedHost(gslb, objects.kind);
      return host.is === "found" ? routeRouting(route, [host.object], { gslb, reads }) : host;
    },
    objectAddresses: gatewayAddresses,
  };
}

interface ListenerHost {
  readonly host: string;
  readonly frontend?: Frontend;
}

/**
 * Intersects a route's host names with those of its listeners. A host that no listener serves stays in the result
 * without backends, so that it is still answered with the other clusters.
 */
function routeRouting(route: Route, hostnames: readonly string[], context: RouteContext): Routing {
  const attachments = parentsOf(route).map((parent) => attachmentOf(parent, route, context));
  const accepting = attachments.filter(isServing);
  if (accepting.some(({ notFound }) => notFound?.is === "pending")) return { is: "pending" };

  const matches = hostnames.map((host) =>
    attachments.length === 0 ? [{ host }] : matchesOf(host, accepting),
  );
  let served = matches.flat();
  let unserved = hostnames.filter((_host, index) => matches[index]!.length === 0);
  if (hostnames.length === 0) {
    served = listenerHosts(accepting);
    unserved = served.length > 0 ? [] : listenerHosts(attachments).map(({ host }) => host);
    const notFound = attachments.find((each) => each.notFound?.is === "missing")?.notFound;
    if (served.length + unserved.length === 0 && notFound !== undefined) return notFound;
  }
  const found = routeBackends(route, context.reads);
  if (found.is !== "found") return found;
  const { backends, problems } = found.object;
  return routed(
    [...served.map((each) => ({ ...each, backends })), ...unserved.map((host) => ({ host, backends: [] }))],
    [...attachmentProblems(route, attachments, unserved), ...problems, ...faultProblems(attachments)],
  );
}

function isServing({ refusal, fault }: Attachment): boolean {
  return refusal === undefined && fault?.isFatal !== true;
}

function faultProblems(attachments: readonly Attachment[]): readonly ReferenceProblem[] {
  return attachments.flatMap(({ refusal, fault }) =>
    refusal === undefined && fault !== undefined ? [{ reason: "RouteInvalid", message: fault.message }] : [],
  );
}

function matchesOf(routeHost: string, attachments: readonly Attachment[]): ListenerHost[] {
  return attachments
    .flatMap(({ listeners }) => listeners)
    .flatMap(({ hostname, frontend }) => {
      const host = commonHost(hostname, routeHost);
      return host === undefined ? [] : [{ host, frontend }];
    });
}

/** A route without host names serves those of its listeners, on every listener that matches them. */
function listenerHosts(attachments: readonly Attachment[]): ListenerHost[] {
  const names = attachments.flatMap(({ listeners }) => listeners.flatMap(({ hostname }) => hostname || []));
  return [...new Set(names)].flatMap((name) =>
    matchesOf(name, attachments).filter(({ host }) => host === name),
  );
}

function attachmentProblems(
  route: Route,
  attachments: readonly Attachment[],
  unserved: readonly string[],
): readonly ReferenceProblem[] {
  const key = objectKey(route.metadata);
  const accepting = attachments.filter(({ refusal }) => refusal === undefined);
  if (attachments.length > 0 && accepting.length === 0) {
    const message = `${route.kind} ${key} is not accepted by any parent: ${attachments.map(({ refusal }) => refusal).join("; ")}`;
    return [{ reason: "RouteNotAccepted", message }];
  }
  if (unserved.length === 0 || !accepting.some(isServing)) return [];
  const names = accepting.map(({ name }) => name).join(", ");
  const message = `${route.kind} ${key} has no listener on ${names} that matches ${unserved.join(", ")}; correct the route's hostnames, sectionName or port, or the listeners`;
  return [{ reason: "NoMatchingListenerHostname", message }];
}
