import { controllerOf, objectKey, type KubeObject } from "@meridian/kube";
import { defaultTtlSeconds } from "../decide/gslb-policy.ts";
import {
  checkedAnnotationsMax,
  isIngressAnnotation,
  ownAnnotations,
  primaryAnnotation,
  strategyAnnotation,
  ttlAnnotation,
} from "../resources/gslb-annotations.ts";
import type { Gslb } from "../resources/gslb.ts";
import { isGslbReference } from "../resources/owner.ts";

/** The fields of `spec.strategy` that these annotations set on an Ingress. */
const specFields: Readonly<Record<string, "type" | "primaryGeoTag" | "dnsTtlSeconds">> = {
  [strategyAnnotation]: "type",
  [primaryAnnotation]: "primaryGeoTag",
  [ttlAnnotation]: "dnsTtlSeconds",
};
const warningsMax = 10;

/**
 * Warns of annotations on a Gslb, or on the objects that it uses, that have no effect there. One that agrees with the
 * Gslb misleads nobody, and k8gb leaves such copies on Ingresses.
 */
export function misplacedAnnotations(gslb: Gslb, objects: Iterable<KubeObject>): readonly string[] {
  const warnings: string[] = [];
  for (const object of [gslb, ...objects])
    for (const [name, value] of Object.entries(ownAnnotations(object, checkedAnnotationsMax) ?? {})) {
      if (settingOf(gslb, name) === value.trim() || isApplied(name, object)) continue;
      const field = specFields[name];
      const remedy =
        field === undefined ? "move it to the Gslb" : `set spec.strategy.${field} of the Gslb instead`;
      warnings.push(
        `annotation ${name} has no effect on ${object.kind} ${objectKey(object.metadata)}; ${remedy}`,
      );
      if (warnings.length === warningsMax) return warnings;
    }
  return warnings;
}

function settingOf({ metadata, spec }: Gslb, annotation: string): string | undefined {
  const field = specFields[annotation];
  if (field === undefined) return metadata.annotations?.[annotation]?.trim();
  return (spec?.strategy?.[field] ?? (field === "dnsTtlSeconds" ? defaultTtlSeconds : "")).toString();
}

/** Whether the annotation belongs to the Gslb that an annotated Ingress generates. */
function isApplied(name: string, object: KubeObject): boolean {
  const isAnnotatedIngress =
    object.kind === "Ingress" && object.metadata.annotations?.[strategyAnnotation] !== undefined;
  return isAnnotatedIngress && !isGslbReference(controllerOf(object)) && isIngressAnnotation(name);
}
