import type { KubeObject } from "@meridian/kube";

/**
 * Reads from an informer's cache, never from the API server. Objects are frozen and shared, so copy one before
 * modifying it. They are decoded on demand, which makes `list` expensive on a large cache.
 *
 * @throws ControllerError `MalformedResponse` if a cached object cannot be decoded
 */
export interface Lister<T = KubeObject> {
  /** Gets an object by `namespace/name`, or by `name` if it is cluster-scoped. */
  get(key: string): T | undefined;
  /** Whether the key exists. Decodes nothing. */
  has(key: string): boolean;
  /** The keys of all objects; decodes nothing. */
  keys(): IterableIterator<string>;
  /** All objects, or those in one namespace, in unspecified order. */
  list(namespace?: string): readonly T[];
  /** The objects indexed under `value`. @throws ControllerError `UnknownIndex` */
  byIndex(index: string, value: string): readonly T[];
  /** The keys indexed under `value`. Decodes nothing. @throws ControllerError `UnknownIndex` */
  keysByIndex(index: string, value: string): ReadonlySet<string>;
  readonly size: number;
}

/** Returns zero or more index values for an object. Must be pure. */
export type IndexFunction<T> = (object: T) => Iterable<string>;
