import type { ReferenceProblem, Server } from "../decide/gslb-snapshot.ts";
import { canonicalName } from "../names/dns-name.ts";
import {
  assumeHealthyAnnotation,
  ignoreDataPlaneAnnotation,
  isAnnotationTrue,
  booleanAnnotationProblems,
} from "../resources/gslb-annotations.ts";
import type { Gslb, GslbProxy } from "../resources/gslb.ts";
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
export function serverList(rules: readonly HostRouting[], gslb: Gslb, reads: RecordedReads): ServerList {
  const hosts = new Map<string, { host: string; backends: Set<Backend>; frontends: Frontend[] }>();
  for (const rule of rules) {
    const host = withoutFinalDot(rule.host);
    if (host === "") continue;
    const merged = hosts.get(canonicalName(host)) ?? { host, backends: new Set(), frontends: [] };
    hosts.set(canonicalName(host), merged);
    for (const backend of rule.backends) merged.backends.add(backend);
    if (rule.frontend !== undefined) merged.frontends.push(rule.frontend);
  }
  const services = new BackendServices(reads, {
    assumesHealthy: isAnnotationTrue(gslb, assumeHealthyAnnotation),
  });
  const ignoresStatus = isAnnotationTrue(gslb, ignoreDataPlaneAnnotation);
  const servers = [...hosts.values()].map(({ host, backends, frontends }) => ({
    host,
    ...services.of([...backends]),
    ...frontendState(ignoresStatus ? frontends.map(({ gateway }) => ({ gateway })) : frontends),
  }));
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
  for (const { frontend: { gateway, proxies = [] } = {} } of rules)
    for (const service of proxies)
      found.set(`${gateway} ${service}`, gateway === undefined ? { service } : { service, gateway });
  return [...found.values()];
}

/** A host is served as long as one of its frontends is. */
function frontendState(frontends: readonly Frontend[]): Pick<Server, "gateways" | "outage" | "unready"> {
  if (frontends.length === 0) return {};
  const running = frontends.filter(({ outage }) => outage === undefined);
  const gateways = distinct(running.length > 0 ? running : frontends, "gateway");
  const state = gateways.length === 0 ? {} : { gateways };
  if (running.length === 0) return { ...state, outage: withOverride(distinct(frontends, "outage")) };
  if (running.every(({ unready }) => unready !== undefined))
    return { ...state, unready: withOverride(distinct(running, "unready")) };
  return state;
}

function distinct(
  frontends: readonly Frontend[],
  field: "gateway" | "outage" | "unready",
): readonly string[] {
  return [...new Set(frontends.flatMap((frontend) => frontend[field] ?? []))];
}

function withOverride(reasons: readonly string[]): string {
  return `${reasons.join("; ")} (to ignore this check, annotate the Gslb with ${ignoreDataPlaneAnnotation}: "true")`;
}

/** Keeps the case. A name that ends in two dots is invalid, and is left as it is to be rejected later. */
function withoutFinalDot(host: string): string {
  return host.endsWith(".") && !host.endsWith("..") ? host.slice(0, -1) : host;
}
