/**
 * Decides which objects an informer caches, to bound its memory. Readers and handlers see an object that is not admitted
 * as deleted. To drop a cached object, call `Informer.evict`. To get an omitted one back, call `Informer.fetchOmitted`.
 */
export interface CacheFilter<T> {
  /**
   * Called for every listed, restored, added and modified object, after the transform. It may evict other objects. If it throws, the
   * error is logged and the object is cached.
   *
   * @param encoded the object as it would be stored; valid only until the filter returns or evicts
   */
  admits(object: T, encoded: Uint8Array): boolean;
  /** Called when an object is deleted, whether or not it was admitted. */
  onDelete(key: string): void;
  /** Called at the end of a list, which reveals the deletions that the watch has missed. */
  onListed(isDeleted: (key: string) => boolean): void;
}

/** Selects the objects for `Informer.fetchOmitted`. */
export interface FetchOmittedOptions {
  /** Objects for which it returns false are skipped without being decoded. */
  readonly isWanted?: (key: string) => boolean;
  /** Requests only these objects, one at a time. Default: lists the whole collection. */
  readonly keys?: readonly string[] | undefined;
}
