import type { ReferenceProblem, Server } from "../decide/gslb-snapshot.ts";
import { canonicalName, nameLengthMax } from "../names/dns-name.ts";
import {
  assumeHealthyAnnotation,
  ignoreDataPlaneAnnotation,
  isAnnotationTrue,
  booleanAnnotationProblems,
} from "../resources/gslb-annotations.ts";
import type { Gslb, GslbProxy } from "../resources/gslb.ts";
import { proxiesMax } from "../resources/status-limits.ts";
import type { Steps } from "../tasks/steps.ts";
import { groupBy } from "../text/group-by.ts";
import { joinMessages, shortText } from "../text/short-text.ts";
import { BackendServices } from "./backend-services.ts";
import type { Backend } from "./backend.ts";
import type { Frontend, HostRouting, RoutedHosts } from "./kinds/reference-kind.ts";
import { lastAcceptedHosts } from "./last-gateways.ts";
import { ignoredFrontend } from "./proxies.ts";
import type { RecordedReads } from "./reference-source.ts";
import { hostsAndBackends, valueCost } from "./resolution-cost.ts";

export interface ServerList {
  readonly servers: readonly Server[];
  readonly problems: readonly ReferenceProblem[];
  readonly notes: readonly string[];
  readonly proxies: readonly GslbProxy[];
  /** The hosts that each Gateway accepts, unless it or the host's listener has failed. Empty if any are only assumed. */
  readonly gatewayHosts: ReadonlyMap<string, readonly string[]>;
}

/** Merges routing rules into one server per host, in order. Host names are case-insensitive. */
export function* serverList(
  { hosts: rules, ignoredGateways = [] }: RoutedHosts,
  gslb: Gslb,
  reads: RecordedReads,
): Steps<ServerList> {
  const { cost } = reads;
  cost.setHostCount(rules.length);
  const hosts = new Map<string, HostRouting[]>();
  for (const rule of rules) {
    yield;
    const host = hostOf(rule);
    if (host !== "") hosts.getOrInsertComputed(canonicalName(host), () => []).push(rule);
    cost.checkHostCount(hosts.size);
  }
  const services = new BackendServices(reads, {
    assumesHealthy: isAnnotationTrue(gslb, assumeHealthyAnnotation),
    countsEachPort: gslb.spec?.serviceHealthPolicy === "All",
  });
  const ignoresStatus = isAnnotationTrue(gslb, ignoreDataPlaneAnnotation);
  // Hosts with equal states share one, and then their data plane is judged once.
  const states = new Map<Frontend | string, FrontendState>();
  const stateOf = (frontends: readonly Frontend[]): FrontendState => {
    const shared = (): FrontendState => {
      cost.spend(8 * frontends.length, "combinations of hosts and listeners");
      const state = frontendState(ignoresStatus ? frontends.map(({ gateway }) => ({ gateway })) : frontends);
      return states.getOrInsertComputed(JSON.stringify(state), () => state);
    };
    return frontends.length === 1 ? states.getOrInsertComputed(frontends[0]!, shared) : shared();
  };
  const servers: Server[] = [];
  const gatewayHosts = new Map<string, string[]>();
  let hasAssumedGateway = false;
  for (const own of hosts.values()) {
    const backends = new Set<Backend>();
    for (const list of new Set(own.map((rule) => rule.backends))) {
      cost.spend(2 * list.length, hostsAndBackends);
      for (const backend of list) backends.add(backend);
    }
    const frontends = preferCertain(distinct(own.map(({ frontend }) => frontend)));
    hasAssumedGateway ||= frontends.some(({ isAssumed }) => isAssumed === true);
    const state = stateOf(frontends);
    cost.spend(8 * valueCost(state.gateways), "combinations of hosts and Gateways");
    const host = hostOf(own[0]!);
    const accepting = frontends.filter(({ outage }) => ignoresStatus || outage === undefined);
    for (const gateway of distinct(accepting.map((each) => each.gateway)))
      gatewayHosts.getOrInsertComputed(gateway, (): string[] => []).push(host);
    servers.push({ host, ...(yield* services.of(host, [...backends])), ...state });
    yield;
  }
  // What is known of an ignored Gateway must outlast a mistake in the route.
  for (const { name, keepsHosts } of ignoredGateways)
    if (keepsHosts && gslb.status?.gateways !== undefined)
      gatewayHosts.set(name, [...lastAcceptedHosts(gslb, name, reads)]);
    else gatewayHosts.getOrInsert(name, []);
  const ignored = ignoredGateways.map(({ name }) => ignoredFrontend(name, gslb, reads));
  const invalid = booleanAnnotationProblems(gslb).map((message) => ({
    reason: "InvalidAnnotation" as const,
    message,
  }));
  return {
    servers,
    problems: [...invalid, ...services.problems],
    notes: services.notes,
    proxies: proxiesOf([...distinct(rules.map(({ frontend }) => frontend)), ...ignored]),
    gatewayHosts: hasAssumedGateway ? new Map() : gatewayHosts,
  };
}

/** A host with another Gateway must not move to one that may never have served it. */
function preferCertain(frontends: readonly Frontend[]): readonly Frontend[] {
  const certain = frontends.filter(({ isAssumed }) => isAssumed !== true);
  return certain.length > 0 ? certain : frontends;
}

function proxiesOf(frontends: readonly Frontend[]): readonly GslbProxy[] {
  const found = new Map<string, GslbProxy>();
  for (const { gateway, proxies = [] } of frontends)
    for (const service of proxies.slice(0, proxiesMax - found.size))
      found.set(`${gateway} ${service}`, gateway === undefined ? { service } : { service, gateway });
  return [...found.values()];
}

type FrontendState = Pick<Server, "gateways" | "outage" | "unready" | "dataPlane">;

/** A host is served as long as one of its frontends is. */
function frontendState(frontends: readonly Frontend[]): FrontendState {
  if (frontends.length === 0) return {};
  const accepting = frontends.filter(({ outage }) => outage === undefined);
  const running = accepting.filter(({ proxyOutage }) => proxyOutage === undefined);
  const gateways = distinct((running.length > 0 ? running : frontends).map(({ gateway }) => gateway));
  const ports = groupBy(distinct(accepting.map(({ port }) => port)), (port) => JSON.stringify(port)).map(
    ([port]) => port,
  );
  const hasKnownProxy = accepting.some(({ proxies = [] }) => proxies.length > 0);
  const state = {
    ...(gateways.length > 0 && { gateways }),
    ...(ports.length > 0 && { dataPlane: { ports, hasKnownProxy } }),
  };
  if (running.length === 0)
    return {
      ...state,
      outage: joinMessages(distinct(frontends.map((each) => each.outage ?? each.proxyOutage))),
    };
  if (running.some(({ unready }) => unready === undefined)) return state;
  // Only this state may be mistaken. For the others, the annotation would publish a cluster that is down.
  const advice = `if clients can reach it nevertheless, as behind NAT, annotate the Gslb with ${ignoreDataPlaneAnnotation}: "true"`;
  return {
    ...state,
    unready: `${joinMessages(distinct(running.map(({ unready }) => unready)))} (${advice})`,
  };
}

function distinct<T>(values: readonly (T | undefined)[]): readonly T[] {
  return [...new Set(values)].filter((value) => value !== undefined);
}

/** Removes the final dot, and keeps the case. An invalid name stays invalid, to be rejected later. */
function hostOf({ host }: HostRouting): string {
  if (host.length > 2 * nameLengthMax) return shortText(host, 2 * nameLengthMax);
  return host.endsWith(".") && !host.endsWith("..") ? host.slice(0, -1) : host;
}
