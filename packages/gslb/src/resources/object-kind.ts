import {
  ingressType,
  serviceType,
  type Ingress,
  type KubeObject,
  type ResourceType,
  type Service,
} from "@meridian/kube";

/** Identifies a kind independently of the API version that a cluster serves. */
export interface ObjectKind<T extends KubeObject = KubeObject> {
  /** Empty for the core group. */
  readonly group: string;
  readonly plural: string;
  readonly kind: string;
  readonly namespaced: boolean;
  /** The supported versions, most preferred first. They have the same schema for the fields that are read. */
  readonly versions: readonly string[];
  /** True if an aggregated API server may serve the kind, which then has no CRD. */
  readonly mayBeAggregated?: boolean;
  /** Reduces an object before it is cached. By default only `managedFields` is dropped. */
  trim?(object: T): T;
  /** A phantom member that carries the type `T`, as in `ResourceType`. Never set at runtime. */
  "~objects"?(object: T): void;
}

/** `plural.group`, which identifies a kind in a cluster and is also the name of its CRD. */
export function kindName({ plural, group }: Pick<ObjectKind, "plural" | "group">): string {
  return `${plural}.${group}`;
}

export const ingressObjects: ObjectKind<Ingress> = kindOf(ingressType);
export const serviceObjects: ObjectKind<Service> = kindOf(serviceType);

export function kindOf<T extends KubeObject>(type: ResourceType<T>): ObjectKind<T> {
  const { group, plural, kind, namespaced, version } = type;
  return { group, plural, kind, namespaced, versions: [version] };
}
