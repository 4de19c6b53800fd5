import type { ReferenceProblem } from "../../../decide/gslb-snapshot.ts";
import type { Listener, ListenerOwner, ParentReference, Route } from "../../../resources/gateway-api.ts";
import type { Gslb } from "../../../resources/gslb.ts";
import type { NotFound } from "../../find-object.ts";
import { lastAcceptedHosts } from "../../last-gateways.ts";
import { ignoredFrontend } from "../../proxies.ts";
import { conditionText, failedCondition, listenerFailure } from "./gateway-status.ts";
import { gatewayState, listenerProxy } from "./gateways.ts";
import { absenceOf, ignoredGatewayProblem, type Frontend } from "../reference-kind.ts";
import type { RecordedReads } from "../../reference-source.ts";
import { itemCost } from "../../resolution-cost.ts";
import { routeFault, type RouteFault } from "./route-faults.ts";
import { acceptanceOf, gatewayOf, listenerOwnerOf, parentName, refusalOf } from "./route-parents.ts";

export interface Attachment {
  readonly name: string;
  /** Why the parent does not serve the route at all. */
  readonly refusal: string | undefined;
  /** What the parent's controller reports about rules that it cannot serve. */
  readonly fault: RouteFault | undefined;
  /** The listeners that the route attaches to. A parent that cannot be read has one for every host that it may accept. */
  readonly listeners: readonly { readonly hostname?: string | undefined; readonly frontend: Frontend }[];
  /** Why the parent cannot be read. */
  readonly notFound?: NotFound | undefined;
  /** Set if the cache budget omits the parent or its Gateway. */
  readonly ignored?: ReferenceProblem | undefined;
}

export interface RouteContext {
  readonly gslb: Gslb;
  readonly reads: RecordedReads;
}

/** The standard listener protocols that each kind cannot use. Other protocols are implementation-specific. */
const incompatibleProtocols: Readonly<Record<string, readonly string[]>> = {
  HTTPRoute: ["TLS", "TCP", "UDP"],
  GRPCRoute: ["TLS", "TCP", "UDP"],
  TLSRoute: ["HTTP", "HTTPS", "TCP", "UDP"],
  TCPRoute: ["HTTP", "HTTPS", "UDP"],
  UDPRoute: ["HTTP", "HTTPS", "TLS", "TCP"],
};

export function attachmentOf(
  parent: ParentReference,
  route: Route,
  { gslb, reads }: RouteContext,
): Attachment {
  const name = parentName(parent, route);
  const refusal = refusalOf(parent, route);
  const fault = routeFault(parent, route, reads);
  const found = listenerOwnerOf(parent, route, reads);
  const gateway = gatewayOf(parent, route, reads);
  const ignored = ignoredGatewayProblem(gateway);
  const lastFrontend = ignored && ignoredFrontend(name, gslb, reads);
  if (found.is !== "found") {
    const listeners = lastFrontend
      ? lastAcceptedHosts(gslb, name, reads).map((hostname) => ({ hostname, frontend: lastFrontend }))
      : [{ frontend: { gateway: name, outage: absenceOf(found) } }];
    return { name, refusal, fault, notFound: found, ignored, listeners };
  }

  const owner = found.object;
  const state = gateway.is === "found" ? gatewayState(gateway.object) : { outage: absenceOf(gateway) };
  const set = parent.kind === "ListenerSet" ? owner : undefined;
  const unattached = set && failedCondition(set, "Accepted");
  const unprogrammed = set && failedCondition(set, "Programmed");
  const outage =
    state.outage ?? (unprogrammed && `${name} is not programmed: ${conditionText(unprogrammed)}`);
  const frontend = { ...state, gateway: name, outage };

  reads.cost.spend(itemCost * (1 + (owner.spec?.listeners?.length ?? 0)), "parents and listeners");
  const selected = selectedListeners(owner, parent, route);
  // If the route's status says that it is accepted, that overrides the allowedRoutes check.
  const isAccepted = acceptanceOf(parent, route)?.status === "True";
  const allowed = selected.filter((listener) => allowsRoute(listener, owner, route));
  const listeners = (allowed.length > 0 ? allowed : selected).map((listener) => {
    const failure = listenerFailure(owner, listener.name);
    const failed = failure && `listener ${listener.name} of ${name} is not ready: ${conditionText(failure)}`;
    const proxy =
      gateway.is === "found" ? listenerProxy(gateway.object, listener, { name, gslb, reads }) : lastFrontend;
    return { hostname: listener.hostname, frontend: { ...proxy, ...frontend, outage: outage ?? failed } };
  });
  const isDisallowed = selected.length > 0 && allowed.length === 0 && !isAccepted;
  return {
    name,
    fault,
    refusal:
      refusal ??
      (unattached && `${name} is not attached to its Gateway: ${conditionText(unattached)}`) ??
      (isDisallowed
        ? `the listeners of ${name} do not allow its namespace or kind (allowedRoutes)`
        : undefined),
    listeners: (owner.spec?.listeners ?? []).length === 0 ? [{ frontend }] : listeners,
    notFound: gateway.is === "pending" ? gateway : undefined,
    ignored,
  };
}

/** The listeners that `sectionName`, `port` and the route's kind select. */
function selectedListeners(
  { spec }: ListenerOwner,
  { sectionName, port }: ParentReference,
  { kind }: Route,
): readonly Listener[] {
  const named = (spec?.listeners ?? [])
    .filter(({ name }) => sectionName === undefined || name === sectionName)
    .filter((listener) => port === undefined || listener.port === port);
  const usable = named.filter(
    ({ protocol = "" }) => incompatibleProtocols[kind]?.includes(protocol) !== true,
  );
  // Implementations may support more combinations, so the route's status decides if no protocol fits.
  return usable.length > 0 ? usable : named;
}

/** A namespace selector counts as matching, because Namespaces are not read. The route's status covers that case. */
function allowsRoute({ allowedRoutes }: Listener, owner: ListenerOwner, route: Route): boolean {
  const { namespaces, kinds = [] } = allowedRoutes ?? {};
  if (namespaces?.from === "Same" && owner.metadata.namespace !== route.metadata.namespace) return false;
  return kinds.length === 0 || kinds.some(({ kind }) => kind === route.kind);
}
