import { canonicalName } from "../decide/dns-name.ts";
import type { IstioMatch, IstioRoute, IstioServer, VirtualService } from "../resources/istio.ts";
import { backendOfHost, fixedResponse, isAcmeChallenge, redirect, type Backend } from "./backend.ts";
import { containsLabels, gatewayKeys } from "./istio-gateways.ts";
import { commonIstioHost } from "./listener-hosts.ts";

/** The requests for one host that arrive at one server of a Gateway. */
export interface Traffic {
  readonly host: string;
  /** `namespace/name`, or `mesh`. */
  readonly gateway: string;
  readonly server: IstioServer;
  /** What is known of the Gateway's Pods. */
  readonly workload: {
    readonly namespace?: string | undefined;
    readonly labels: Readonly<Record<string, string>>;
  };
}

/** Finds the VirtualService that a route delegates to. */
export type FindDelegate = (delegate: NonNullable<IstioRoute["delegate"]>) => VirtualService | undefined;

/** The backends that a VirtualService sends this traffic to. */
export function istioBackends(
  virtualService: VirtualService,
  traffic: Traffic,
  findDelegate: FindDelegate,
): readonly Backend[] {
  const { namespace = "" } = virtualService.metadata;
  return routeListsOf(traffic.server).flatMap((list) =>
    reachableRoutes(virtualService.spec?.[list] ?? [], namespace, traffic).flatMap((route) => {
      if (route.delegate === undefined) return backendsOf(route, namespace);
      // Istio follows one level of delegation.
      const { metadata, spec } = findDelegate(route.delegate) ?? {};
      const inNamespace = metadata?.namespace ?? "";
      return reachableRoutes(spec?.http ?? [], inNamespace, traffic).flatMap((each) =>
        backendsOf(each, inNamespace),
      );
    }),
  );
}

function routeListsOf({ port, tls }: IstioServer): readonly ("http" | "tls" | "tcp")[] {
  const protocol = port?.protocol?.toUpperCase() ?? "";
  // PASSTHROUGH is the default mode.
  const isPassthrough = tls !== undefined && (tls.mode ?? "PASSTHROUGH").endsWith("PASSTHROUGH");
  if (protocol === "HTTPS") return isPassthrough ? ["tls"] : ["http"];
  if (["HTTP", "HTTP2", "GRPC", "GRPC-WEB"].includes(protocol)) return ["http"];
  return protocol === "" ? ["http", "tls", "tcp"] : ["tls", "tcp"];
}

/** The routes that can match. The first match wins, so nothing is reached after a route that matches every request. */
function reachableRoutes(
  routes: readonly IstioRoute[],
  namespace: string,
  traffic: Traffic,
): readonly IstioRoute[] {
  const reachable: IstioRoute[] = [];
  for (const route of routes) {
    const { match = [] } = route;
    const matches = match.length === 0 ? [{}] : match.filter((each) => applies(each, namespace, traffic));
    if (matches.length > 0) reachable.push(route);
    // A delegate adds its own conditions.
    if (route.delegate === undefined && matches.some((each) => matchesEverything(each, traffic))) break;
  }
  return reachable;
}

function applies(
  match: IstioMatch,
  namespace: string,
  { host, gateway, server, workload }: Traffic,
): boolean {
  const { gateways = [], sourceLabels = {}, sourceNamespace = "", port = 0, sniHosts = [], uri = {} } = match;
  const isForProxy =
    gateways.length > 0
      ? gatewayKeys(gateways, namespace).includes(gateway)
      : containsLabels(workload.labels, sourceLabels) && [workload.namespace, ""].includes(sourceNamespace);
  return (
    isForProxy &&
    (port === 0 || port === (server.port?.number ?? port)) &&
    (sniHosts.length === 0 || sniHosts.some((name) => commonIstioHost(name, host) !== undefined)) &&
    mayMatchAuthority(match, canonicalName(host)) &&
    !isAcmeChallenge(uri.exact ?? uri.prefix ?? uri.regex)
  );
}

/** A regular expression, or any condition on a wildcard host, counts as matching. */
function mayMatchAuthority({ authority = {} }: IstioMatch, host: string): boolean {
  const withoutPort = (text: string): string => text.replace(/:\d*$/, "").toLowerCase();
  if (host.startsWith("*")) return true;
  if (authority.exact !== undefined) return withoutPort(authority.exact) === host;
  return host.startsWith(withoutPort(authority.prefix ?? ""));
}

/** Whether a match that applies has no further condition on the request. */
function matchesEverything(match: IstioMatch, { host, server }: Traffic): boolean {
  return Object.keys(match).every((field) => {
    if (field === "uri") return match.uri?.prefix === "/";
    if (field === "port") return server.port !== undefined;
    if (field === "authority") return match.authority?.exact === host;
    return field === "name" || field === "gateways";
  });
}

function backendsOf(route: IstioRoute, namespace: string): readonly Backend[] {
  if (route.fault?.abort?.percentage?.value === 100) return [];
  if (route.redirect !== undefined) return redirect;
  if (route.directResponse !== undefined) return fixedResponse(route.directResponse.status);
  const destinations = route.route ?? [];
  // An absent weight is 0, and only a single destination gets traffic without one.
  return destinations
    .filter(({ weight = 0 }) => weight > 0 || destinations.length === 1)
    .flatMap(({ destination: { host = "", port, subset } = {} }) =>
      host === "" ? [] : [{ ...backendOfHost(host, namespace), port: port?.number, subset }],
    );
}
