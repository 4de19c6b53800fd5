import { metadataOf, parseApiVersion, type ObjectLike, type ResourceType } from "@meridian/kube";

/** Selects which owner references to follow. */
export interface OwnerOptions {
  /** The owner's type. Its version is ignored, because owner references outlive API versions. */
  readonly owner: ResourceType;
  /** Follows all owners of this type, not only the controlling owner. Default false. */
  readonly every?: boolean;
}

/**
 * Returns the keys of an object's owners of one type. A namespaced owner is in the object's namespace; a cluster-scoped
 * owner's key is its name.
 */
export function ownerKeys(object: ObjectLike, { owner, every = false }: OwnerOptions): readonly string[] {
  const { ownerReferences = [], namespace } = metadataOf(object);
  // A cluster-scoped object cannot have a namespaced owner.
  if (owner.namespaced && (namespace === undefined || namespace === "")) return [];
  return ownerReferences
    .filter(
      ({ apiVersion, kind }) => kind === owner.kind && parseApiVersion(apiVersion).group === owner.group,
    )
    .filter(({ controller }) => every || controller === true)
    .map(({ name }) => (owner.namespaced ? `${namespace}/${name}` : name));
}
