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
import type { Steps } from "../../../tasks/steps.ts";
import { truncatedList } from "../../../text/phrases.ts";
import { joinMessages } from "../../../text/short-text.ts";
import { itemCost, textCost, type ResolutionCost } from "../../resolution-cost.ts";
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
function* routeRouting(route: Route, hostnames: readonly string[], context: RouteContext): Steps<Routing> {
  const { cost } = context.reads;
  const attachments: Attachment[] = [];
  for (const parent of parentsOf(route)) {
    attachments.push(attachmentOf(parent, route, context));
    yield;
  }
  const accepting = attachments.filter(isServing);
  if (accepting.some(({ notFound }) => notFound?.is === "pending")) return { is: "pending" };

  const matches: readonly ListenerHost[][] =
    attachments.length === 0
      ? hostnames.map((host) => [{ host }])
      : yield* matchesOf(hostnames, accepting, cost);
  let served = matches.flat();
  let unserved = hostnames.filter((_host, index) => matches[index]!.length === 0);
  if (hostnames.length === 0) {
    served = yield* listenerHosts(accepting, cost);
    unserved = served.length > 0 ? [] : (yield* listenerHosts(attachments, cost)).map(({ host }) => host);
    const notFound = attachments.find((each) => each.notFound?.is === "missing")?.notFound;
    if (served.length + unserved.length === 0 && notFound !== undefined) return notFound;
  }
  const found = routeBackends(route, context.reads);
  if (found.is !== "found") return found;
  const { backends, problems } = found.object;
  const routing = routed(
    [...served.map((each) => ({ ...each, backends })), ...unserved.map((host) => ({ host, backends: [] }))],
    [...attachmentProblems(route, attachments, unserved), ...problems, ...faultProblems(attachments)],
  );
  const ignoredGateways = attachments.flatMap(({ name, ignored, notFound, refusal }) =>
    ignored ? { name, keepsHosts: notFound !== undefined && refusal === undefined } : [],
  );
  return { ...routing, ignoredGateways };
}

function isServing({ refusal, fault }: Attachment): boolean {
  return refusal === undefined && fault?.isFatal !== true;
}

function faultProblems(attachments: readonly Attachment[]): readonly ReferenceProblem[] {
  return attachments.flatMap(({ refusal, fault }) =>
    refusal === undefined && fault !== undefined ? [{ reason: "RouteInvalid", message: fault.message }] : [],
  );
}

/** The listeners that match each host. */
function* matchesOf(
  routeHosts: readonly string[],
  attachments: readonly Attachment[],
  cost: ResolutionCost,
): Steps<ListenerHost[][]> {
  const listeners = attachments.flatMap((attachment) => attachment.listeners);
  const matches: ListenerHost[][] = [];
  for (const routeHost of routeHosts) {
    const own = listeners.flatMap(({ hostname, frontend }) => {
      const host = commonHost(hostname, routeHost);
      cost.spend(
        textCost(routeHost) + (host === undefined ? 0 : itemCost),
        "combinations of hosts and listeners",
      );
      return host === undefined ? [] : [{ host, frontend }];
    });
    matches.push(own);
    yield;
  }
  return matches;
}

/** A route without host names serves those of its listeners, on every listener that matches them. */
function* listenerHosts(attachments: readonly Attachment[], cost: ResolutionCost): Steps<ListenerHost[]> {
  const all = attachments.flatMap(({ listeners }) => listeners.flatMap(({ hostname }) => hostname || []));
  const names = [...new Set(all)];
  const matches = yield* matchesOf(names, attachments, cost);
  return matches.flatMap((own, index) => own.filter(({ host }) => host === names[index]));
}

function attachmentProblems(
  route: Route,
  attachments: readonly Attachment[],
  unserved: readonly string[],
): readonly ReferenceProblem[] {
  const key = objectKey(route.metadata);
  const accepting = attachments.filter(({ refusal }) => refusal === undefined);
  if (attachments.length > 0 && accepting.length === 0) {
    const message = `${route.kind} ${key} is not accepted by any parent: ${joinMessages(attachments.map(({ refusal }) => refusal ?? ""))}`;
    return [{ reason: "RouteNotAccepted", message }];
  }
  const ignored = accepting.flatMap((each) => each.ignored ?? []);
  if (ignored.length > 0) return ignored;
  if (unserved.length === 0 || !accepting.some(isServing)) return [];
  const names = accepting.map(({ name }) => name).join(", ");
  const message = `${route.kind} ${key} has no listener on ${names} that matches ${truncatedList(unserved)}; correct the route's hostnames, sectionName or port, or the listeners`;
  return [{ reason: "NoMatchingListenerHostname", message }];
}
