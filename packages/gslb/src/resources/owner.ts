import type { KubeObject, OwnerReference } from "@meridian/kube";
import { isLegacy } from "./legacy-gslb.ts";
import { legacyGslbType } from "./resource-types.ts";

/** Whether an owner reference points to a Gslb of the current or the legacy API group. */
export function isGslbReference(owner: OwnerReference | undefined): owner is OwnerReference {
  return owner?.kind === "Gslb" && /^k8gb\.(io|absa\.oss)\//.test(owner.apiVersion);
}

/** Whether an owner reference points to the legacy Gslb that `gslb` was migrated from, which has the same name. */
export function isPredecessor(
  owner: OwnerReference,
  gslb: Pick<KubeObject, "apiVersion" | "metadata">,
): boolean {
  return (
    owner.kind === legacyGslbType.kind &&
    owner.name === gslb.metadata.name &&
    isLegacy(owner) &&
    !isLegacy(gslb)
  );
}
