import {
  metadataOf,
  ownerReferenceTo,
  parseApiVersion,
  type KubeObject,
  type ObjectLike,
  type OwnerReference,
  type ResourceType,
} from "@meridian/kube";
import { ControllerError } from "../controller-error.ts";

/**
 * Returns the object with `owner` as its controller, like controller-runtime's `SetControllerReference`. The object is
 * then garbage-collected with its owner, and `watchOwned` enqueues the owner when it changes. An existing reference to
 * an owner of the same kind and name is replaced, even if its UID differs.
 *
 * @throws ControllerError `AlreadyOwned` if the object has another controller; `InvalidOwner` if the owner is in
 * another namespace or has no UID
 */
export function setControllerReference<T extends ObjectLike = KubeObject>(
  object: T,
  owner: ObjectLike,
  ownerType: ResourceType,
): T {
  const metadata = metadataOf(object);
  const { name = "", uid = "", namespace = "" } = metadataOf(owner);
  if (name === "" || uid === "") {
    throw invalidOwner(
      object,
      `${ownerType.kind} ${name} has no name or UID; use the object returned by the API server`,
    );
  }
  if (ownerType.namespaced && namespace !== (metadata.namespace ?? "")) {
    throw invalidOwner(
      object,
      `${ownerType.kind} ${name} is in namespace ${namespace}; an owner must be in the same namespace or cluster-scoped`,
    );
  }
  const reference = ownerReferenceTo(owner, ownerType);
  throwIfControlledByAnother(object, reference);
  return {
    ...object,
    metadata: { ...metadata, ownerReferences: withOwners(metadata.ownerReferences, [reference]) },
  };
}

/** @throws ControllerError `AlreadyOwned` if the object has a different controller */
export function throwIfControlledByAnother(object: ObjectLike, controller: OwnerReference): void {
  const { ownerReferences = [] } = metadataOf(object);
  const other = ownerReferences.find(
    (owner) => owner.controller === true && !referToSameObject(owner, controller),
  );
  if (other === undefined) return;
  throw new ControllerError(
    "AlreadyOwned",
    `${textOf(object)} is already controlled by ${other.kind} ${other.name}, so ${controller.kind} ${controller.name} cannot ` +
      `control it; choose another name or remove the existing owner reference`,
  );
}

/** Merges owner references, replacing matches in place. Otherwise two writers could keep reordering the list. */
export function withOwners(
  current: readonly OwnerReference[] | undefined = [],
  desired: readonly OwnerReference[],
): readonly OwnerReference[] {
  const kept = current.map((owner) => desired.find((wanted) => referToSameObject(wanted, owner)) ?? owner);
  const added = desired.filter((wanted) => !current.some((owner) => referToSameObject(wanted, owner)));
  return [...kept, ...added];
}

/** Ignores API version and UID: references outlive versions, and one to a deleted owner should be replaced. */
function referToSameObject(a: OwnerReference, b: OwnerReference): boolean {
  const groupOf = ({ apiVersion }: OwnerReference): string => parseApiVersion(apiVersion).group;
  return a.kind === b.kind && a.name === b.name && groupOf(a) === groupOf(b);
}

function invalidOwner(object: ObjectLike, problem: string): ControllerError {
  return new ControllerError(
    "InvalidOwner",
    `cannot set the controller reference on ${textOf(object)}: ${problem}`,
  );
}

function textOf({ kind = "object", metadata: { namespace = "", name = "" } = {} }: ObjectLike): string {
  return `${kind} ${namespace === "" ? "" : `${namespace}/`}${name}`;
}
