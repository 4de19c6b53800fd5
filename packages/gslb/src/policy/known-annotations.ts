import type { KubeObject } from "@meridian/kube";
import { isCopiedAnnotation, localAnnotations } from "../resources/gslb-annotations.ts";
import { policyAnnotations } from "./policy-table.ts";

/** The Gslb annotations that affect a reconcile. */
export const reconciledAnnotations: readonly string[] = [
  ...localAnnotations,
  ...Object.keys(policyAnnotations()),
];

/** The `meridian/` annotations that mean nothing on a Gslb, and are probably misspelled. */
export function unknownAnnotations({ metadata }: Pick<KubeObject, "metadata">): readonly string[] {
  return Object.keys(metadata.annotations ?? {})
    .filter((name) => isCopiedAnnotation(name) && !reconciledAnnotations.includes(name))
    .sort();
}
