import type { Ingress, IngressBackend } from "@meridian/kube";
import { canonicalName } from "../decide/dns-name.ts";
import type { ReferenceProblem } from "../decide/gslb-snapshot.ts";
import { ingressObjects } from "../resources/core-kinds.ts";
import type { Gslb } from "../resources/gslb.ts";
import { isAcmeChallenge, redirect, type Backend } from "./backend.ts";
import { outageAt } from "./exposed-services.ts";
import {
  albActionBackends,
  albActionPort,
  isCanary,
  isIdleCanary,
  redirectsEverything,
} from "./ingress-annotations.ts";
import { reachedBy, teardownOf, type ReferenceKind, type RoutedHosts } from "./reference-kind.ts";
import type { RecordedReads } from "./reference-source.ts";

/** An Ingress: its rules name the hosts and their backends. */
export const ingressKind: ReferenceKind = {
  objects: ingressObjects,
  routing: ingressRouting,
  reachedAt: (object) => reachedBy((object as Ingress).status?.loadBalancer?.ingress),
};

/** The hosts of an Ingress, in the order of its rules. */
export function ingressRouting(ingress: Ingress, gslb: Gslb, reads: RecordedReads): RoutedHosts {
  const problems = new Map<string, ReferenceProblem>();
  const resolve = (backend: IngressBackend): readonly Backend[] => {
    const found = backendsOf(backend, ingress);
    if (!("reason" in found)) return found;
    problems.set(found.message, found);
    return [];
  };
  const rules = (ingress.spec?.rules ?? []).map(({ host = "", http }) => ({
    host,
    paths: (http?.paths ?? []).filter(({ path }) => !isAcmeChallenge(path)),
  }));
  const hostsWithPaths = new Set(
    rules.flatMap(({ host, paths }) => (paths.length > 0 ? [canonicalName(host)] : [])),
  );
  const frontend = { outage: outageOf(ingress, gslb, reads) };
  const hosts = rules.map(({ host, paths }) => {
    if (isIdleCanary(ingress)) return { host, frontend, backends: [] };
    if (redirectsEverything(ingress)) return { host, frontend, backends: redirect };
    // Beside paths, the default backend is usually an error page, which must not hide an outage.
    const fallback = hostsWithPaths.has(canonicalName(host)) ? undefined : ingress.spec?.defaultBackend;
    const backends = fallback === undefined ? paths.map(({ backend }) => backend) : [fallback];
    return { host, frontend, backends: backends.flatMap(resolve) };
  });
  return { is: "routed", hosts, problems: [...problems.values()], isCanary: isCanary(ingress) };
}

function backendsOf(
  { service, resource }: IngressBackend,
  ingress: Ingress,
): readonly Backend[] | ReferenceProblem {
  const { namespace = "" } = ingress.metadata;
  if (resource !== undefined)
    return [{ is: "unverifiable", description: `${resource.kind} ${namespace}/${resource.name}` }];
  const { name = "", port } = service ?? {};
  if (name === "") return [];
  if (port?.name === albActionPort) return albActionBackends(ingress, name);
  return [{ is: "service", namespace, name, port: port?.name || port?.number }];
}

function outageOf(ingress: Ingress, { status }: Gslb, reads: RecordedReads): string | undefined {
  const shown = ingress.status?.loadBalancer?.ingress ?? [];
  // ingress-nginx clears the status when its last Pod stops.
  const addresses = shown.length > 0 ? shown : (status?.loadBalancer?.exposedIps ?? []).map((ip) => ({ ip }));
  return teardownOf(ingress, shown) ?? outageAt(addresses, [80, 443], reads);
}
