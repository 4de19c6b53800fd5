import { type ResourceType, apiVersionOf } from "./group-version.ts";
import type { ObjectLike, OwnerReference } from "./metadata.ts";

/** Returns a controller reference to `owner`. An object with this reference is garbage-collected with its owner. */
export function ownerReferenceTo(owner: ObjectLike, type: ResourceType): OwnerReference {
  return {
    apiVersion: apiVersionOf(type),
    kind: type.kind,
    name: owner.metadata?.name ?? "",
    uid: owner.metadata?.uid ?? "",
    controller: true,
    blockOwnerDeletion: true,
  };
}

/** Returns the object's controller reference, or `undefined` if it has none. */
export function controllerOf(object: ObjectLike): OwnerReference | undefined {
  return object.metadata?.ownerReferences?.find((owner) => owner.controller === true);
}
