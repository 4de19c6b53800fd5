import type { Service } from "@meridian/kube";
import type { ProxyPort } from "../../../decide/gslb-snapshot.ts";
import { labelLengthMax } from "../../../names/dns-name.ts";
import type { Gslb } from "../../../resources/gslb.ts";
import { ingressRouteObjects, type IngressRoute } from "../../../resources/traefik.ts";
import type { Steps } from "../../../tasks/steps.ts";
import { isAcmeChallenge, type Backend } from "../../backend.ts";
import { servicesWithAnyLabel } from "../../exposed-services.ts";
import { keysOf, proxiesAmong, proxyOutage, webPort } from "../../proxies.ts";
import type { RecordedReads } from "../../reference-source.ts";
import { itemCost } from "../../resolution-cost.ts";
import {
  addressesOfOnly,
  annotatedHost,
  routed,
  type ReferenceKind,
  type Routing,
} from "../reference-kind.ts";
import { BackendWalk } from "./backend-walk.ts";
import { ruleMatchers } from "./rule-matchers.ts";

/** Traefik's Helm chart sets it. */
const traefikLabel = { "app.kubernetes.io/name": "traefik" };

/** A Traefik IngressRoute. It has no status, so its addresses are those of Traefik's Service. */
export const ingressRouteKind: ReferenceKind = {
  objects: ingressRouteObjects,
  routing: ingressRouteRouting,
  objectAddresses: (route, { reads }) =>
    addressesOfOnly(traefikServices(route, reads), {
      rule: "have the label app.kubernetes.io/name=traefik and a port for the entry points",
      remedy: "label Traefik's Service",
    }),
};

function* ingressRouteRouting(route: IngressRoute, gslb: Gslb, reads: RecordedReads): Steps<Routing> {
  const walk = new BackendWalk(reads);
  const rules: { readonly hosts: readonly string[]; readonly backends: readonly Backend[] }[] = [];
  let hostCount = 0;
  for (const { match = "", services = [] } of route.spec?.routes ?? []) {
    reads.cost.spend(itemCost + (match.length >> 1), "characters in its rules");
    const matchers = ruleMatchers(match);
    const valuesOf = (...names: string[]): readonly string[] =>
      matchers.flatMap(({ name, values }) => (names.includes(name) ? values : []));
    const paths = valuesOf("path", "pathprefix", "pathregexp");
    const isSolver = paths.length > 0 && paths.every(isAcmeChallenge);
    const hosts = valuesOf("host", "hostheader");
    reads.cost.checkHostCount((hostCount += hosts.length));
    rules.push({ hosts, backends: isSolver ? [] : walk.ofRule(services, route) });
    yield;
  }
  if (walk.isPending) return { is: "pending" };

  const port = portOf(route);
  const services = traefikServices(route, reads);
  const proxies = isInOneNamespace(services) ? proxiesAmong(services, port, { reads }) : [];
  const frontend = { port, proxies: keysOf(proxies), proxyOutage: proxyOutage(proxies, reads) };
  const named = rules.flatMap(({ hosts, backends }) => hosts.map((host) => ({ host, backends, frontend })));
  if (named.length > 0) return routed(named, walk.problems);
  const host = annotatedHost(gslb, "Traefik rule without Host()");
  if (host.is !== "found") return host;
  // The empty rule keeps the host if there are no others.
  return routed(
    [{ backends: [] }, ...rules].map(({ backends }) => ({ host: host.object, backends, frontend })),
    walk.problems,
  );
}

/** Each is compared with the ports at every address. */
const entryPointsMax = 100;

/** The chart names the Service's ports after the entry points. */
function portOf({ spec }: IngressRoute): ProxyPort {
  const names = (spec?.entryPoints ?? [])
    .slice(0, entryPointsMax)
    .filter(({ length }) => length <= labelLengthMax);
  return { ...webPort({ hasTls: spec?.tls !== undefined }), names };
}

/** Anyone can set the label, so ports choose only among the Services of one namespace. */
function traefikServices(route: IngressRoute, reads: RecordedReads): readonly Service[] {
  const labelled = servicesWithAnyLabel(traefikLabel, reads);
  if (!isInOneNamespace(labelled)) return labelled;
  return proxiesAmong(labelled, portOf(route), { reads }).map(({ service }) => service);
}

function isInOneNamespace(services: readonly Service[]): boolean {
  return services.every(({ metadata }) => metadata.namespace === services[0]?.metadata.namespace);
}
