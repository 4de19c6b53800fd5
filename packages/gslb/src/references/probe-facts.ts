import type { Service } from "@meridian/kube";
import type { ExposedOutcome } from "../decide/gslb-snapshot.ts";
import type { ProbeFacts } from "../decide/health/health-check-plan.ts";
import { readHealthCheck } from "../decide/health/health-check-settings.ts";
import { splitFamilies } from "../names/address-family.ts";
import { AnnotationReader } from "../policy/annotation-reader.ts";
import type { Gslb } from "../resources/gslb.ts";
import { certificateRequests } from "./certificate-requests.ts";
import { servicesAt } from "./exposed-services.ts";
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
  const inCluster = addresses.filter((ip) =>
    servicesAt({ ip }, reads).some((service) => isHandledOnNode(service, ip, check.port)),
  );
  const needsCertificate = object !== undefined && check.http?.verifyCertificate === true;
  return {
    inCluster: new Set(inCluster),
    certificate: needsCertificate ? certificateRequests(object, reads) : () => undefined,
  };
}

/** kube-proxy translates external IPs, and load balancer IPs whose `ipMode` is not `Proxy` (KEP-1860). */
function isHandledOnNode({ spec, status }: Service, address: string, port: number): boolean {
  const virtual = (status?.loadBalancer?.ingress ?? []).flatMap(({ ip, ipMode }) =>
    ipMode === "Proxy" ? [] : (ip ?? []),
  );
  const { A, AAAA } = splitFamilies([...virtual, ...(spec?.externalIPs ?? [])]).targets;
  return (
    [...A, ...AAAA].includes(address) &&
    (spec?.ports ?? []).some((each) => each.port === port && (each.protocol ?? "TCP") === "TCP")
  );
}
