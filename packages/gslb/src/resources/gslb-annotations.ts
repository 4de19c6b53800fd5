import type { KubeObject } from "@meridian/kube";
import { parseBoolean } from "@meridian/runtime";

/** Names whose addresses are this cluster's targets; comma-separated. Wins over everything else. */
export const exposedHostnamesAnnotation = "k8gb.io/exposed-hostnames";
/** Addresses that are this cluster's targets; comma-separated. */
export const exposedAddressesAnnotation = "k8gb.io/exposed-ip-addresses";
/** The host, for references that name none. */
export const hostnameAnnotation = "k8gb.io/hostname";
/** Counts backends whose health cannot be checked, such as a host outside the cluster, as healthy. */
export const assumeHealthyAnnotation = "meridian/assume-healthy";
/** Turns off the checks of the Gateway or ingress controller in front of the backends. */
export const ignoreDataPlaneAnnotation = "meridian/ignore-data-plane-status";
/** Annotations whose value is "true" or "false". */
const switches = [assumeHealthyAnnotation, ignoreDataPlaneAnnotation];
/** Those of a Gslb that its reconcile reads. */
export const readAnnotations: readonly string[] = [
  exposedHostnamesAnnotation,
  exposedAddressesAnnotation,
  hostnameAnnotation,
  ...switches,
];
/** Set on the Ingress that is made from an embedded spec. */
export const managedByLabel = "app.k8gb.io/managed-by";

/** Makes a Gslb of an Ingress: the type of its strategy. */
export const strategyAnnotation = "k8gb.io/strategy";
/** The primary cluster of a Gslb that is made of an Ingress. */
export const primaryAnnotation = "k8gb.io/primary-geotag";
/** The TTL in seconds of a Gslb that is made of an Ingress. */
export const ttlAnnotation = "k8gb.io/dns-ttl-seconds";
/** Marks a Gslb that existed before its annotated Ingress came to own it. */
export const adoptedAnnotation = "meridian/adopted";
/** Those that are copied from an annotated Ingress to its Gslb. */
export const copiedAnnotations: readonly string[] = [exposedAddressesAnnotation, ...switches];
/** Those of an Ingress from which a Gslb is made. */
export const ingressAnnotations: readonly string[] = [
  strategyAnnotation,
  primaryAnnotation,
  ttlAnnotation,
  ...copiedAnnotations,
];

/** Whether a boolean annotation is "true". */
export function isSwitchedOn(object: KubeObject, annotation: string): boolean {
  return switchValue(object, annotation) === true;
}

/** A message for each boolean annotation whose value is not a boolean. */
export function switchProblems(object: KubeObject): readonly string[] {
  return switches
    .filter((annotation) => switchValue(object, annotation) === undefined)
    .map((annotation) => `annotation ${annotation} must be "true" or "false", and is ignored`);
}

function switchValue({ metadata }: KubeObject, annotation: string): boolean | undefined {
  return parseBoolean(metadata.annotations?.[annotation] ?? "false");
}
