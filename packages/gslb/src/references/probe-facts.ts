import type { Service } from "@meridian/kube";
import type { ExposedOutcome } from "../decide/gslb-snapshot.ts";
import type { ProbeFacts } from "../decide/health/health-check-plan.ts";
import { readHealthCheck } from "../decide/health/health-check-settings.ts";
import { splitFamilies } from "../names/address-family.ts";
import { AnnotationReader } from "../policy/annotation-reader.ts";
import type { Gslb } from "../resources/gslb.ts";
import { certificateRequests } from "./certificate-requests.ts";
import { indexedMax, servicesAt } from "./exposed-services.ts";
import type { ResolvedReference } from "./resolve-reference.ts";

/** Reads what a Gslb's active check depends on. `undefined` if it has none. */
export function probeFacts(
  gslb: Gslb,
  { object, reads }: ResolvedReference,
  exposed: ExposedOutcome,
): ProbeFacts | undefined {
  const check = readHealthCheck(new AnnotationReader(gslb.metadata.annotations));
  if (check === undefined) return undefined;
  const addresses = [...new Set(exposed.hosts?.values() ?? [exposed])].flatMap(({ targets }) => [
    ...(targets?.A ?? []),
    ...(targets?.AAAA ?? []),
  ]);
  const handled = new Map<Service, ReadonlySet<string>>();
  const isInCluster = (ip: string): boolean =>
    servicesAt({ ip }, reads).some((service) =>
      handled.getOrInsertComputed(service, () => handledOnNode(service, check.port)).has(ip),
    );
  const needsCertificate = object !== undefined && check.http?.verifyCertificate === true;
  return {
    inCluster: new Set(
      reads.cost.inOneStep(
        () => addresses.filter(isInCluster),
        () => [],
      ),
    ),
    certificate: needsCertificate ? certificateRequests(object, reads) : () => undefined,
  };
}

/** kube-proxy translates external IPs, and load balancer IPs whose `ipMode` is not `Proxy` (KEP-1860). */
function handledOnNode({ spec, status }: Service, port: number): ReadonlySet<string> {
  const hasPort = (spec?.ports ?? []).some(
    (each) => each.port === port && (each.protocol ?? "TCP") === "TCP",
  );
  if (!hasPort) return new Set();
  const virtual = (status?.loadBalancer?.ingress ?? []).flatMap(({ ip, ipMode }) =>
    ipMode === "Proxy" ? [] : (ip ?? []),
  );
  const indexed = [virtual, spec?.externalIPs ?? []].flatMap((list) => list.slice(0, indexedMax));
  const { A, AAAA } = splitFamilies(indexed).targets;
  return new Set([...A, ...AAAA]);
}
