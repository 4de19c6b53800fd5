import { labelSelectorFromSpec, type Ingress, type KubeObject } from "@meridian/kube";
import type { ProbeFacts } from "../decide/health/health-check-plan.ts";
import { canonicalName } from "../names/dns-name.ts";
import { httpRouteObjects, gatewayGroup } from "../resources/gateway-api.ts";
import { ingressObjects } from "../resources/object-kind.ts";
import type { IngressRoute } from "../resources/traefik.ts";
import { isAcmeChallenge } from "./backend.ts";
import type { RecordedReads } from "./reference-source.ts";

const issuerAnnotations = [
  "cert-manager.io/issuer",
  "cert-manager.io/cluster-issuer",
  "cert-manager.io/issuer-name",
  "kubernetes.io/tls-acme",
  "traefik.ingress.kubernetes.io/router.tls.certresolver",
];
/** cert-manager sets this label on the Ingresses and HTTPRoutes of its solvers. */
export const solverLabel = "acme.cert-manager.io/http01-solver";
const solvers = labelSelectorFromSpec({ matchLabels: { [solverLabel]: "true" } });

/** Whether an object asks cert-manager or Traefik for a certificate. */
export function hasIssuer(object: KubeObject): boolean {
  const { metadata, spec } = object as IngressRoute;
  return (
    issuerAnnotations.some((name) => metadata.annotations?.[name] !== undefined) ||
    Boolean(spec?.tls?.certResolver)
  );
}

/** Finds the hosts of a referenced object whose certificate may be on its way. */
export function certificateRequests(object: KubeObject, reads: RecordedReads): ProbeFacts["certificate"] {
  const hosts = reads.cost.inOneStep(
    () => solverHosts(object, reads),
    () => [],
  );
  const solving = new Set(hosts.map((host) => canonicalName(String(host))));
  const isRequested = hasIssuer(object);
  return (host) => (solving.has(canonicalName(host)) ? "solving" : isRequested ? "requested" : undefined);
}

function solverHosts(object: KubeObject, reads: RecordedReads): readonly string[] {
  const { namespace } = object.metadata;
  // A solver can also add its path to the Ingress itself.
  const ingresses = [
    ...reads.select(ingressObjects, solvers, namespace),
    ...(object.kind === "Ingress" ? [object as Ingress] : []),
  ];
  const routes =
    object.apiVersion?.startsWith(gatewayGroup) === true
      ? reads.select(httpRouteObjects, solvers, namespace)
      : [];
  return [
    ...ingresses
      .flatMap(({ spec }) => spec?.rules ?? [])
      .flatMap(({ host, http }) =>
        http?.paths.some(({ path }) => isAcmeChallenge(path)) === true ? (host ?? []) : [],
      ),
    ...routes.flatMap(({ spec }) => spec?.hostnames ?? []),
  ];
}
