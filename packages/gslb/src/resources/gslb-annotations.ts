import type { KubeObject } from "@meridian/kube";
import { parseBoolean } from "@meridian/runtime";

/** Comma-separated host names that resolve to this cluster's targets. Overrides every other source of addresses. */
export const exposedHostnamesAnnotation = "k8gb.io/exposed-hostnames";
/** Comma-separated addresses to use as this cluster's targets. */
export const exposedAddressesAnnotation = "k8gb.io/exposed-ip-addresses";
/** The host to balance, if the referenced kind has no host names. */
export const hostnameAnnotation = "k8gb.io/hostname";
/** Counts backends whose health cannot be checked, such as a host outside the cluster, as healthy. */
export const assumeHealthyAnnotation = "meridian/assume-healthy";
/** Turns off the checks of the Gateway or ingress controller in front of the backends. */
export const ignoreDataPlaneAnnotation = "meridian/ignore-data-plane-status";
const booleanAnnotations = [assumeHealthyAnnotation, ignoreDataPlaneAnnotation];
/** The number or percentage of a Service's endpoints that must be ready. */
export const minReadyAnnotation = "meridian/min-ready";
/** How long the hosts are still answered after the Gslb is deleted. */
export const deletionGraceAnnotation = "meridian/deletion-grace";
/** An active check of this cluster's own addresses. `protocol` turns it on. */
export const healthCheckAnnotations = {
  protocol: "meridian/health-check",
  port: "meridian/health-check-port",
  path: "meridian/health-check-path",
  host: "meridian/health-check-host",
  statusCodes: "meridian/health-check-status-codes",
  verifyCertificate: "meridian/health-check-verify-certificate",
  headers: "meridian/health-check-headers",
  body: "meridian/health-check-body",
  service: "meridian/health-check-grpc-service",
  proxyProtocol: "meridian/health-check-proxy-protocol",
  fromOutside: "meridian/health-check-from-outside",
  interval: "meridian/health-check-interval",
  timeout: "meridian/health-check-timeout",
  rise: "meridian/health-check-rise",
  fall: "meridian/health-check-fall",
} as const;
/** Set on an Ingress that is created from `spec.ingress`. */
export const managedByLabel = "app.k8gb.io/managed-by";

/** On an Ingress: creates a Gslb for it with this strategy type. */
export const strategyAnnotation = "k8gb.io/strategy";
/** On an Ingress: the primary cluster of the generated Gslb. */
export const primaryAnnotation = "k8gb.io/primary-geotag";
/** On an Ingress: the TTL in seconds of the generated Gslb. */
export const ttlAnnotation = "k8gb.io/dns-ttl-seconds";
/** Marks a Gslb that already existed when its annotated Ingress adopted it. */
export const adoptedAnnotation = "meridian/adopted";

/** Whether an annotation is copied from an annotated Ingress to its Gslb. Unknown ones are, so that they are reported. */
export function isCopiedAnnotation(name: string): boolean {
  return name === exposedAddressesAnnotation || (name.startsWith("meridian/") && name !== adoptedAnnotation);
}

/** Whether an Ingress annotation affects the generated Gslb. */
export function isIngressAnnotation(name: string): boolean {
  return [strategyAnnotation, primaryAnnotation, ttlAnnotation].includes(name) || isCopiedAnnotation(name);
}

export function isAnnotationTrue(object: KubeObject, annotation: string): boolean {
  return booleanValue(object, annotation) === true;
}

export function booleanAnnotationProblems(object: KubeObject): readonly string[] {
  return booleanAnnotations
    .filter((annotation) => booleanValue(object, annotation) === undefined)
    .map((annotation) => `annotation ${annotation} must be "true" or "false", and is ignored`);
}

function booleanValue({ metadata }: KubeObject, annotation: string): boolean | undefined {
  return parseBoolean(metadata.annotations?.[annotation] ?? "false");
}

/** The Gslb annotations that concern only this cluster. Those that all clusters must share are in `policyTable`. */
export const localAnnotations: readonly string[] = [
  exposedHostnamesAnnotation,
  exposedAddressesAnnotation,
  hostnameAnnotation,
  ...booleanAnnotations,
  minReadyAnnotation,
  deletionGraceAnnotation,
  ...Object.values(healthCheckAnnotations),
];

export const k8gbAnnotations: readonly string[] = [
  ...localAnnotations.filter((name) => name.startsWith("k8gb.io/")),
  strategyAnnotation,
  primaryAnnotation,
  ttlAnnotation,
];

/** Warnings about annotations on the wrong object consider only this many of each object. */
export const checkedAnnotationsMax = 100;

/** An object's first `max` annotations that are meant for Meridian, or `undefined` if it has none. */
export function ownAnnotations(
  { metadata: { annotations } }: Pick<KubeObject, "metadata">,
  max: number = Infinity,
): Readonly<Record<string, string>> | undefined {
  if (annotations === undefined) return undefined;
  const names = Object.keys(annotations).filter(
    (name) => isCopiedAnnotation(name) || k8gbAnnotations.includes(name),
  );
  if (names.length === 0) return undefined;
  return Object.fromEntries(names.slice(0, max).map((name) => [name, annotations[name]!]));
}
