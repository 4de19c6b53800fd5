import type { Ingress, IngressBackend } from "@meridian/kube";
import type { ReferenceProblem } from "../../../decide/gslb-snapshot.ts";
import { canonicalName } from "../../../names/dns-name.ts";
import type { Gslb } from "../../../resources/gslb.ts";
import { ingressObjects } from "../../../resources/object-kind.ts";
import type { Steps } from "../../../tasks/steps.ts";
import { failure, isAcmeChallenge, redirect, type Backend } from "../../backend.ts";
import { webFrontends } from "../../proxies.ts";
import type { RecordedReads } from "../../reference-source.ts";
import { hostsAndBackends, itemCost } from "../../resolution-cost.ts";
import { addressesFrom, type HostRouting, type ReferenceKind, type RoutedHosts } from "../reference-kind.ts";
import {
  albActionBackends,
  albActionPort,
  isCanary,
  isIdleCanary,
  redirectsEverything,
} from "./ingress-annotations.ts";

/** An Ingress: its rules name the hosts and their backends. */
export const ingressKind: ReferenceKind = {
  objects: ingressObjects,
  routing: ingressRouting,
  objectAddresses: (object) => addressesFrom((object as Ingress).status?.loadBalancer?.ingress),
};

/** The hosts of an Ingress, in the order of its rules. */
export function* ingressRouting(ingress: Ingress, gslb: Gslb, reads: RecordedReads): Steps<RoutedHosts> {
  reads.cost.setHostCount(ingress.spec?.rules?.length ?? 0);
  const problems = new Map<string, ReferenceProblem>();
  const actions = new Map<string, ReturnType<typeof albActionBackends>>();
  const resolve = (backend: IngressBackend): readonly Backend[] => {
    const { name = "", port } = backend.service ?? {};
    if (name === "" || port?.name !== albActionPort) return backendsOf(backend, ingress);
    const found = actions.getOrInsertComputed(name, () => albActionBackends(ingress, name, reads.cost));
    if (!("reason" in found)) {
      reads.cost.spend(8 * found.length, hostsAndBackends);
      return found;
    }
    problems.set(found.message, found);
    return failure;
  };
  const rules: HostRouting[] = [];
  // If a host has a path to an application, the default backend is usually an error page and must not hide an outage.
  const hostsWithApplication = new Set<string>();
  for (const { host = "", http } of ingress.spec?.rules ?? []) {
    const paths = http?.paths ?? [];
    reads.cost.spend(itemCost + 8 * paths.length, "rules or paths");
    yield;
    const backends = paths
      .filter(({ path }) => !isAcmeChallenge(path))
      .flatMap(({ backend }) => resolve(backend));
    if (backends.some(({ is }) => is !== "response")) hostsWithApplication.add(canonicalName(host));
    rules.push({ host, backends });
  }
  const { defaultBackend } = ingress.spec ?? {};
  const forAnyHost = (): readonly Backend[] =>
    rules
      .filter(({ host }) => host === "")
      .flatMap(({ backends }) => {
        reads.cost.spend(backends.length, hostsAndBackends);
        return backends;
      });
  let defaults: readonly Backend[] | undefined;
  const fallback = (): readonly Backend[] =>
    (defaults ??= defaultBackend === undefined ? forAnyHost() : resolve(defaultBackend));
  const frontendOf = webFrontends(ingress, ingress.status?.loadBalancer?.ingress ?? [], { gslb, reads });
  const hasTls = yield* tlsHosts(ingress, reads);
  const forAllHosts = isIdleCanary(ingress) ? [] : redirectsEverything(ingress) ? redirect : undefined;
  const hosts: HostRouting[] = [];
  for (const { host, backends } of rules) {
    const frontend = frontendOf({ hasTls: hasTls(host) });
    const usesFallback = forAllHosts === undefined && !hostsWithApplication.has(canonicalName(host));
    if (!usesFallback || backends.length > 0)
      hosts.push({ host, frontend, backends: forAllHosts ?? backends });
    // A rule of its own, because a copy of a long list for each host would not fit into memory.
    if (usesFallback) hosts.push({ host, frontend, backends: fallback() });
    yield;
  }
  return { is: "routed", hosts, problems: [...problems.values()], isCanary: isCanary(ingress) };
}

function backendsOf({ service, resource }: IngressBackend, ingress: Ingress): readonly Backend[] {
  const { namespace = "" } = ingress.metadata;
  if (resource !== undefined)
    return [{ is: "unverifiable", description: `${resource.kind} ${namespace}/${resource.name}` }];
  const { name = "", port } = service ?? {};
  if (name === "") return [];
  return [{ is: "service", namespace, name, port: port?.name || port?.number, acceptsTargetPort: true }];
}

/** An entry of `spec.tls` without hosts covers all of them. */
function* tlsHosts({ spec }: Ingress, { cost }: RecordedReads): Steps<(host: string) => boolean> {
  const entries = spec?.tls ?? [];
  const names = new Set<string>();
  for (const { hosts = [] } of entries)
    for (const host of hosts) {
      cost.spend(4, "hosts in spec.tls");
      names.add(canonicalName(host));
      yield;
    }
  const coversAll = entries.some(({ hosts = [] }) => hosts.length === 0);
  if (coversAll || names.size === 0) return () => coversAll;
  return (host) => [host, host.replace(/^[^.]*/, "*")].some((name) => names.has(canonicalName(name)));
}
