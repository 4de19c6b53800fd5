import type { MapLimit } from "@meridian/controller";
import { reconciledAnnotations } from "../../policy/known-annotations.ts";
import { adoptedAnnotation, k8gbAnnotations, managedByLabel } from "../../resources/gslb-annotations.ts";
import { mapEntriesMax } from "../../resources/truncated-maps.ts";

/** The other labels and annotations that the operator reads start with these. The last five are labels of DNS records. */
const prefixes = [
  "k8gb.",
  "app.k8gb.io/",
  "kubernetes.io/",
  "app.kubernetes.io/",
  "alb.ingress.",
  "nginx.ingress.",
  "traefik.ingress.",
  "cert-manager.io/",
  "acme.cert-manager.io/",
  "meridian/",
  "all-down",
  "failback-",
  "meridian-",
  "recovered-",
  "weight-",
];

/**
 * Keeps the keys that the operator reads, wherever they are in a long map.
 *
 * @param geoTags the keys of `spec.strategy.weight`
 */
export function mapLimitFor(geoTags: readonly string[]): MapLimit {
  // `app` is the usual key of a selector, and `strategy` is a label of DNS records.
  const labels = [managedByLabel, "app", "strategy"];
  const keys = [...reconciledAnnotations, ...k8gbAnnotations, adoptedAnnotation, ...labels, ...geoTags];
  const anyOf = (texts: readonly string[]): string => texts.join("|").replaceAll(".", "\\.");
  return {
    entriesMax: mapEntriesMax,
    neededKeys: new RegExp(`(?:${anyOf(prefixes)})[^"]*`),
    requiredKeys: new RegExp(anyOf(keys)),
  };
}
