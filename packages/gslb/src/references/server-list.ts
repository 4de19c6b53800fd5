import { getOrInsert } from "@meridian/runtime/internal";
import type { ReferenceProblem, Server } from "../decide/gslb-snapshot.ts";
import { canonicalName } from "../names/dns-name.ts";
import {
  assumeHealthyAnnotation,
  ignoreDataPlaneAnnotation,
  isAnnotationTrue,
  booleanAnnotationProblems,
} from "../resources/gslb-annotations.ts";
import type { Gslb, GslbProxy } from "../resources/gslb.ts";
import { unslicedHostsMax, type Steps } from "../tasks/steps.ts";
import { BackendServices } from "./backend-services.ts";
import type { Backend } from "./backend.ts";
import type { Frontend, HostRouting } from "./kinds/reference-kind.ts";
import type { RecordedReads } from "./reference-source.ts";

export interface ServerList {
  readonly servers: readonly Server[];
  readonly problems: readonly ReferenceProblem[];
  readonly notes: readonly string[];
  readonly proxies: readonly GslbProxy[];
}

/** Merges routing rules into one server per host, in order. Host names are case-insensitive. */
export function* serverList(
  rules: readonly HostRouting[],
  gslb: Gslb,
  reads: RecordedReads,
): Steps<ServerList> {
  const isLarge = rules.length > unslicedHostsMax;
  const hosts = new Map<string, { host: string; backends: Set<Backend>; frontends: Set<Frontend> }>();
  for (const rule of rules) {
    if (isLarge) yield;
    const host = withoutFinalDot(rule.host);
    if (host === "") continue;
    const merged = hosts.get(canonicalName(host)) ?? { host, backends: new Set(), frontends: new Set() };
    hosts.set(canonicalName(host), merged);
    for (const backend of rule.backends) merged.backends.add(backend);
    if (rule.frontend !== undefined) merged.frontends.add(rule.frontend);
  }
  const services = new BackendServices(reads, {
    assumesHealthy: isAnnotationTrue(gslb, assumeHealthyAnnotation),
  });
  const ignoresStatus = isAnnotationTrue(gslb, ignoreDataPlaneAnnotation);
  // The hosts of an Ingress share their frontends, and then their data plane is judged once.
  const states = new Map<Frontend, FrontendState>();
  const stateOf = (frontends: readonly Frontend[]): FrontendState => {
    const state = (): FrontendState =>
      frontendState(ignoresStatus ? frontends.map(({ gateway }) => ({ gateway })) : frontends);
    return frontends.length === 1 ? getOrInsert(states, frontends[0]!, state) : state();
  };
  const servers: Server[] = [];
  for (const { host, backends, frontends } of hosts.values()) {
    servers.push({ host, ...services.of([...backends]), ...stateOf([...frontends]) });
    if (isLarge) yield;
  }
  const invalid = booleanAnnotationProblems(gslb).map((message) => ({
    reason: "InvalidAnnotation" as const,
    message,
  }));
  return {
    servers,
    problems: [...invalid, ...services.problems],
    notes: services.notes,
    proxies: proxiesOf(rules),
  };
}

function proxiesOf(rules: readonly HostRouting[]): readonly GslbProxy[] {
  const found = new Map<string, GslbProxy>();
  for (const { gateway, proxies = [] } of distinct(rules.map(({ frontend }) => frontend)))
    for (const service of proxies)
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
  const ports = distinct(accepting.map(({ port }) => port));
  const hasKnownProxy = accepting.some(({ proxies = [] }) => proxies.length > 0);
  const state = {
    ...(gateways.length > 0 && { gateways }),
    ...(ports.length > 0 && { dataPlane: { ports, hasKnownProxy } }),
  };
  if (running.length === 0)
    return {
      ...state,
      outage: distinct(frontends.map((each) => each.outage ?? each.proxyOutage)).join("; "),
    };
  if (running.some(({ unready }) => unready === undefined)) return state;
  // Only this state may be mistaken. For the others, the annotation would publish a cluster that is down.
  const advice = `if clients can reach it nevertheless, as behind NAT, annotate the Gslb with ${ignoreDataPlaneAnnotation}: "true"`;
  return { ...state, unready: `${distinct(running.map(({ unready }) => unready)).join("; ")} (${advice})` };
}

function distinct<T>(values: readonly (T | undefined)[]): readonly T[] {
  return [...new Set(values)].filter((value) => value !== undefined);
}

/** Keeps the case. A name that ends in two dots is invalid, and is left as it is to be rejected later. */
function withoutFinalDot(host: string): string {
  return host.endsWith(".") && !host.endsWith("..") ? host.slice(0, -1) : host;
}
