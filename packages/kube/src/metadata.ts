/** A reference to an object's owner (meta/v1 OwnerReference). */
export interface OwnerReference {
  readonly apiVersion: string;
  readonly kind: string;
  readonly name: string;
  readonly uid: string;
  readonly controller?: boolean;
  readonly blockOwnerDeletion?: boolean;
}

/** The `metadata` of an object. Clients must treat `resourceVersion` as opaque. */
export interface ObjectMeta {
  readonly name?: string;
  readonly generateName?: string;
  readonly namespace?: string;
  readonly uid?: string;
  readonly resourceVersion?: string;
  readonly generation?: number;
  readonly creationTimestamp?: string;
  readonly deletionTimestamp?: string;
  readonly deletionGracePeriodSeconds?: number;
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly finalizers?: readonly string[];
  readonly ownerReferences?: readonly OwnerReference[];
  readonly managedFields?: readonly unknown[];
}

/** The fields common to all API objects. Typed kinds extend it with `spec`, `status` and so on. */
export interface KubeObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: ObjectMeta;
}

/**
 * What the client, informers and controllers require of an object type. Besides a `KubeObject`, it admits the types of
 * `kubernetes-types` and `@kubernetes/client-node`, whose members are all optional.
 */
export interface ObjectLike {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly metadata?: Omit<ObjectMeta, "creationTimestamp" | "deletionTimestamp"> & {
    /** Always a string in an object from the server, even if its type says `Date`. */
    readonly creationTimestamp?: string | Date;
    readonly deletionTimestamp?: string | Date;
  };
}

/**
 * The object type of a method that users may fake or override. The method declares `Use extends string = "call"`. A call
 * resolves `Use` to that default, and so may pass `InCalls`. In an implementation `Use` stays generic, which leaves
 * `KubeObject`. Overloads could do the first, but would leave the parameters of a fake untyped.
 */
export type AcceptedObject<Use extends string, InCalls = ObjectLike> =
  KubeObject | (Use extends unknown ? (string extends Use ? KubeObject : InCalls) : never);

/** Returns an object's metadata, which is empty if it has none. */
export function metadataOf(object: ObjectLike): ObjectMeta {
  return (object.metadata ?? {}) as ObjectMeta;
}

/** `metadata` of a list. */
export interface ListMeta {
  readonly resourceVersion?: string;
  readonly continue?: string;
  readonly remainingItemCount?: number;
}

/** A list of objects of one kind. Items of built-in kinds carry no `apiVersion` and `kind` on the wire. */
export interface KubeList<T extends ObjectLike = KubeObject> {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: ListMeta;
  readonly items: readonly T[];
}
