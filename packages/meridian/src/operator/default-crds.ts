import { customResourceDefinitions, legacyGslbType } from "@meridian/gslb";
import type { CustomResourceDefinition } from "@meridian/kube";

/**
 * All CRDs except the legacy Gslb CRD. kubectl resolves the short name `gslb` to the first group in alphabetical order,
 * so with both installed `kubectl get gslb` would list the legacy group, which is empty in a cluster that never ran
 * k8gb.
 */
export function defaultCrds(): readonly CustomResourceDefinition[] {
  const legacy = `${legacyGslbType.plural}.${legacyGslbType.group}`;
  return customResourceDefinitions.filter(({ metadata }) => metadata.name !== legacy);
}
