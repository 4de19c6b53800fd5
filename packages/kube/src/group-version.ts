import type { KubeObject, ObjectLike } from "./metadata.ts";

/**
 * Identifies a resource in one API version. `group` is empty for the core group, and `plural` is the URL path segment.
 */
export interface GroupVersionResource {
  readonly group: string;
  readonly version: string;
  readonly plural: string;
}

/**
 * Identifies a kind, its URL path and its scope. `T` is the type of its objects, so a read with `ResourceType<Service>`
 * returns a `Service`. Kinds that are discovered at run time use the default, `KubeObject`.
 */
export interface ResourceType<T extends ObjectLike = KubeObject> extends GroupVersionResource {
  readonly kind: string;
  readonly namespaced: boolean;
  /**
   * A phantom member that carries `T` and never exists at run time. It is a method (and so bivariant), which lets an
   * untyped `ResourceType` be passed where a typed one is expected.
   *
   * `object` serves inference, and `own` keeps two `KubeObject` types apart. `own` is `never` for another library's type,
   * so `podType` is also a `ResourceType<V1Pod>`. Without `Readonly`, the compiler would compare `T` and not this member.
   */
  "~objects"?(object: T | KubeObject, own?: Readonly<Extract<T, KubeObject>>): void;
}

/** Returns the `apiVersion` of a group and version, such as `v1` or `apps/v1`. */
export function apiVersionOf(of: { readonly group: string; readonly version: string }): string {
  return of.group === "" ? of.version : `${of.group}/${of.version}`;
}

/** Splits an `apiVersion`; `v1` is version `v1` of the core group. */
export function parseApiVersion(apiVersion: string): { readonly group: string; readonly version: string } {
  const slash = apiVersion.indexOf("/");
  return slash < 0
    ? { group: "", version: apiVersion }
    : { group: apiVersion.slice(0, slash), version: apiVersion.slice(slash + 1) };
}

/** Returns the key of an object within its kind: `namespace/name`, or `name` if it has no namespace. */
export function objectKey(metadata: { readonly name?: string; readonly namespace?: string }): string {
  const name = metadata.name ?? "";
  return metadata.namespace === undefined || metadata.namespace === ""
    ? name
    : `${metadata.namespace}/${name}`;
}

/** Splits a key made by `objectKey`. */
export function parseObjectKey(key: string): { readonly namespace?: string; readonly name: string } {
  const slash = key.indexOf("/");
  return slash < 0 ? { name: key } : { namespace: key.slice(0, slash), name: key.slice(slash + 1) };
}
