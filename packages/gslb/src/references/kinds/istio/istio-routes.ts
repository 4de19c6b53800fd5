import { canonicalName } from "../../../names/dns-name.ts";
import type { IstioMatch, IstioRoute, IstioServer, VirtualService } from "../../../resources/istio.ts";
import {
  backendOfHost,
  failure,
  fixedResponse,
  isAcmeChallenge,
  redirect,
  type Backend,
} from "../../backend.ts";
import { hostsAndBackends, textCost, valueCost, type ResolutionCost } from "../../resolution-cost.ts";
import { commonIstioHost } from "../listener-hosts.ts";
import { gatewayKeys } from "./istio-gateways.ts";

/** The requests for one host that arrive at one server of a Gateway. */
export interface Traffic {
  readonly host: string;
  /** `namespace/name`, or `mesh`. */
  readonly gateway: string;
  readonly server: IstioServer;
  /** The namespace and labels of the Gateway's Pods, as far as they are known. */
  readonly workload: {
    readonly namespace?: string | undefined;
    readonly label: (name: string) => string | undefined;
  };
}

export type FindDelegate = (delegate: NonNullable<IstioRoute["delegate"]>) => VirtualService | undefined;

export class IstioRoutes {
  readonly #virtualService: VirtualService;
  readonly #findDelegate: FindDelegate;
  readonly #cost: ResolutionCost;
  readonly #matchCosts = new Map<IstioRoute, number>();
  /** Shared by all hosts, so that each backend is checked once. */
  readonly #backends = new Map<IstioRoute, readonly Backend[]>();
  /** The results that hold for every host, because no route that was read by then has a condition on the host. */
  readonly #byServer = new Map<IstioServer, Map<string, readonly Backend[]>>();
  #hasHostConditions = false;

  constructor(virtualService: VirtualService, findDelegate: FindDelegate, cost: ResolutionCost) {
    this.#cost = cost;
    this.#virtualService = virtualService;
    this.#findDelegate = findDelegate;
  }

  /** The backends of the routes that can match this traffic. */
  backends(traffic: Traffic): readonly Backend[] {
    const byGateway = this.#byServer.getOrInsertComputed(
      traffic.server,
      () => new Map<string, readonly Backend[]>(),
    );
    const backends = byGateway.get(traffic.gateway) ?? this.#match(traffic);
    if (!this.#hasHostConditions) byGateway.set(traffic.gateway, backends);
    return backends;
  }

  #match(traffic: Traffic): readonly Backend[] {
    const { metadata, spec } = this.#virtualService;
    return routeListsOf(traffic.server).flatMap(
      (list) =>
        this.#follow(spec?.[list] ?? [], traffic, { namespace: metadata.namespace ?? "", isRoot: true })
          .backends,
    );
  }

  /** The first match wins, so nothing is reached after a route that matches every request. */
  #follow(
    routes: readonly IstioRoute[],
    traffic: Traffic,
    { namespace, isRoot }: { readonly namespace: string; readonly isRoot: boolean },
  ): Followed {
    const backends: Backend[] = [];
    for (const route of routes) {
      const { match = [], delegate } = route;
      this.#cost.spend(
        this.#matchCosts.getOrInsertComputed(route, () => matchCost(route)) * textCost(traffic.host),
        hostsAndBackends,
      );
      this.#hasHostConditions ||= match.some(
        ({ authority, sniHosts }) => (authority ?? sniHosts) !== undefined,
      );
      const matches = match.length === 0 ? [{}] : match.filter((each) => applies(each, namespace, traffic));
      // Istio follows one level of delegation.
      if (matches.length === 0 || (delegate !== undefined && !isRoot)) continue;
      const target =
        delegate === undefined ? this.#own(route, namespace) : this.#delegated(delegate, traffic);
      this.#cost.spend(2 * target.backends.length, hostsAndBackends);
      for (const backend of target.backends) backends.push(backend);
      if (target.isExhaustive && matches.some((each) => matchesEverything(each, traffic)))
        return { backends, isExhaustive: true };
    }
    return { backends, isExhaustive: false };
  }

  #own(route: IstioRoute, namespace: string): Followed {
    const backends = this.#backends.get(route) ?? backendsOf(route, namespace);
    this.#backends.set(route, backends);
    return { backends, isExhaustive: true };
  }

  #delegated(reference: NonNullable<IstioRoute["delegate"]>, traffic: Traffic): Followed {
    const delegate = this.#findDelegate(reference);
    if (delegate === undefined) return { backends: failure, isExhaustive: false };
    return this.#follow(delegate.spec?.http ?? [], traffic, {
      namespace: delegate.metadata.namespace ?? "",
      isRoot: false,
    });
  }
}

interface Followed {
  readonly backends: readonly Backend[];
  /** Whether every request is handled, so that none is left for later routes. */
  readonly isExhaustive: boolean;
}

/** A route with one ordinary condition costs 1. */
function matchCost({ match = [], delegate }: IstioRoute): number {
  return Math.max(1, valueCost(match) - 3) + (delegate === undefined ? 0 : valueCost(delegate));
}

function routeListsOf({ port, tls }: IstioServer): readonly ("http" | "tls" | "tcp")[] {
  const protocol = port?.protocol?.toUpperCase() ?? "";
  // PASSTHROUGH is the default mode.
  const isPassthrough = tls !== undefined && (tls.mode ?? "PASSTHROUGH").endsWith("PASSTHROUGH");
  if (protocol === "HTTPS") return isPassthrough ? ["tls"] : ["http"];
  if (["HTTP", "HTTP2", "GRPC", "GRPC-WEB"].includes(protocol)) return ["http"];
  return protocol === "" ? ["http", "tls", "tcp"] : ["tls", "tcp"];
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
      : Object.entries(sourceLabels).every(([name, value]) => workload.label(name) === value) &&
        [workload.namespace, ""].includes(sourceNamespace);
  return (
    isForProxy &&
    (port === 0 || port === (server.port?.number ?? port)) &&
    (sniHosts.length === 0 || sniHosts.some((name) => commonIstioHost(name, host) !== undefined)) &&
    mayMatchAuthority(match, host) &&
    !isAcmeChallenge(uri.exact ?? uri.prefix ?? uri.regex)
  );
}

/** A regular expression, or any condition on a wildcard host, counts as matching. */
function mayMatchAuthority({ authority = {} }: IstioMatch, host: string): boolean {
  if (authority.exact === undefined && authority.prefix === undefined) return true;
  const withoutPort = (text: string): string => text.replace(/:\d*$/, "").toLowerCase();
  if (host.startsWith("*")) return true;
  if (authority.exact !== undefined) return withoutPort(authority.exact) === canonicalName(host);
  return canonicalName(host).startsWith(withoutPort(authority.prefix ?? ""));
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
  if (route.fault?.abort?.percentage?.value === 100) return failure;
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
