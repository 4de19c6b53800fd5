import { type ResourceType, apiVersionOf } from "./group-version.ts";
import type { KubeObject, OwnerReference } from "./metadata.ts";

/** Returns a controller reference to `owner`. An object with this reference is garbage-collected with its owner. */
export function ownerReferenceTo(owner: Pick<KubeObject, "metadata">, type: ResourceType): OwnerReference {
  return {
    apiVersion: apiVersionOf(type),
    kind: type.kind,
    name: owner.metadata.name ?? "",
    uid: owner.metadata.uid ?? "",
    controller: true,
    blockOwnerDeletion: true,
  };
}

/** Returns the object's controller reference, or `undefined` if it has none. */
export function controllerOf(object: Pick<KubeObject, "metadata">): OwnerReference | undefined {
  return object.metadata.ownerReferences?.find((owner) => owner.controller === true);
}
