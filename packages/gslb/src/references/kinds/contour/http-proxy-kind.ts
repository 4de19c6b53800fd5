import { objectKey, type Condition } from "@meridian/kube";
import type { ReferenceProblem } from "../../../decide/gslb-snapshot.ts";
import {
  httpProxyObjects,
  type ContourInclude,
  type ContourRoute,
  type ContourService,
  type HttpProxy,
} from "../../../resources/contour.ts";
import type { Gslb } from "../../../resources/gslb.ts";
import type { Steps } from "../../../tasks/steps.ts";
import { joinMessages } from "../../../text/short-text.ts";
import { failure, fixedResponse, isAcmeChallenge, redirect, type Backend } from "../../backend.ts";
import { webFrontends } from "../../proxies.ts";
import type { RecordedReads } from "../../reference-source.ts";
import { itemCost } from "../../resolution-cost.ts";
import { currentCondition } from "../gateway-api/gateway-status.ts";
import { addressesFrom, routed, unusable, type ReferenceKind, type Routing } from "../reference-kind.ts";

/** A root HTTPProxy of Contour: one host, with the routes of the HTTPProxies that it includes. */
export const httpProxyKind: ReferenceKind = {
  objects: httpProxyObjects,
  routing: httpProxyRouting,
  objectAddresses: ({ status }: HttpProxy) => addressesFrom(status?.loadBalancer?.ingress),
  relevantStatus: (proxy: HttpProxy) => [proxy.status?.loadBalancer, faultOf(proxy)],
};

const includesMax = 1_000;

function* httpProxyRouting(root: HttpProxy, gslb: Gslb, reads: RecordedReads): Steps<Routing> {
  const { fqdn = "", tls } = root.spec?.virtualhost ?? {};
  if (fqdn === "")
    return unusable(
      `HTTPProxy ${objectKey(root.metadata)} has no spec.virtualhost.fqdn; refer to the root HTTPProxy that includes it`,
    );
  const backends: Backend[] = [];
  const problems: ReferenceProblem[] = [];
  // The loop also visits the entries that it adds. They are keys, so that not all objects are decoded at once.
  const proxies = new Set([objectKey(root.metadata)]);
  for (const key of proxies) {
    const proxy = proxies.size === 1 ? root : reads.get(httpProxyObjects, key);
    // Its deletion causes another reconcile.
    if (proxy === undefined) return { is: "pending" };
    const fault = faultOf(proxy);
    if (fault !== undefined) {
      const message = `Contour cannot serve ${fault.isFatal ? "" : "a part of "}HTTPProxy ${key}: ${fault.message}`;
      problems.push({ reason: "RouteInvalid", message });
    }
    yield;
    const own = fault?.isFatal === true ? failure : backendsOf(proxy);
    reads.cost.spend(itemCost * own.length, "backends");
    backends.push(...own);
    for (const { name, namespace } of fault?.isFatal === true ? [] : includesOf(proxy)) {
      const childKey = `${namespace || proxy.metadata.namespace}/${name}`;
      if (proxies.has(childKey) || proxies.size > includesMax) continue;
      yield;
      reads.cost.spend(itemCost, "includes");
      const child = reads.get(httpProxyObjects, childKey);
      if (child !== undefined && child.spec?.virtualhost === undefined) {
        proxies.add(childKey);
        continue;
      }
      backends.push(...failure);
      const message = `HTTPProxy ${key} includes ${childKey}, which must exist and have no spec.virtualhost`;
      problems.push({ reason: "InvalidBackend", message });
    }
  }
  const frontendOf = webFrontends(root, root.status?.loadBalancer?.ingress ?? [], { gslb, reads });
  return routed([{ host: fqdn, backends, frontend: frontendOf({ hasTls: tls !== undefined }) }], problems);
}

function backendsOf({ metadata: { namespace = "" }, spec = {} }: HttpProxy): readonly Backend[] {
  const forwarded = (all: readonly ContourService[]): readonly Backend[] => {
    const services = all.filter(({ mirror }) => mirror !== true);
    // Once one Service has a weight, those without one get no traffic.
    const isWeighted = services.some(({ weight = 0 }) => weight > 0);
    return services
      .filter(({ weight = 0 }) => !isWeighted || weight > 0)
      .map(({ name, port }) => ({ is: "service", namespace, name, port }));
  };
  const ofRoute = ({
    services = [],
    requestRedirectPolicy,
    directResponsePolicy,
  }: ContourRoute): readonly Backend[] => {
    if (requestRedirectPolicy !== undefined) return redirect;
    return directResponsePolicy === undefined
      ? forwarded(services)
      : fixedResponse(directResponsePolicy.statusCode);
  };
  return [
    ...(spec.routes ?? []).filter(isForApplication).flatMap(ofRoute),
    ...forwarded(spec.tcpproxy?.services ?? []),
  ];
}

function includesOf({ spec = {} }: HttpProxy): readonly ContourInclude[] {
  return [spec.includes ?? [], spec.tcpproxy?.include ?? []].flat().filter(isForApplication);
}

function isForApplication({ conditions = [] }: Pick<ContourRoute, "conditions">): boolean {
  return !conditions.some(({ prefix }) => isAcmeChallenge(prefix));
}

/** What Contour reports about the current spec, if it is invalid. */
function faultOf(proxy: HttpProxy): { readonly message: string; readonly isFatal: boolean } | undefined {
  const { conditions = [], currentStatus, description = "" } = proxy.status ?? {};
  if (conditions.length === 0)
    return currentStatus === "invalid" ? { message: description, isFatal: true } : undefined;
  const valid = currentCondition(proxy, conditions, "Valid");
  if (valid?.status !== "False") return undefined;
  const errors = conditions.find((each) => each === valid)?.errors ?? [];
  if (errors.length === 0) return { message: valid.message, isFatal: true };
  return {
    message: joinMessages(errors.map(({ message }) => message)),
    isFatal: !errors.every(affectsOneRoute),
  };
}

/** Contour still serves the other routes after these errors. An included HTTPProxy is orphaned only until Contour sees its root. */
function affectsOneRoute({ type, reason }: Condition): boolean {
  if (type === "IncludeError") return reason !== "IncludeCreatesCycle";
  return type === "Orphaned" || reason === "ServiceUnresolvedReference";
}
