/**
 * The location of every address, in shared memory. `compileGeo` builds it, and `GeoSelector` reads it in any thread.
 *
 * There is one binary trie per address family, with the database and the map already merged. The depth of a leaf is
 * therefore the shortest prefix length that has a single location. A reference is a node index, or `~location` for a
 * leaf.
 */
export interface GeoState {
  /** One Int32 pair per node: the references for bit 0 and bit 1. */
  readonly trie: SharedArrayBuffer;
  /** References to the roots for IPv4 and IPv6. */
  readonly roots: GeoRoots;
  /** Tries whose leaf is 1 for resolvers with a trusted client subnet. If absent, all resolvers are trusted. */
  readonly trusted?: GeoRoots & { readonly trie: SharedArrayBuffer };
  /** `fieldCount` Int32 values per location: the `geoTagId` of each field, or 0 if unset. Location 0 means unknown. */
  readonly values: SharedArrayBuffer;
  readonly fieldCount: number;
  /**
   * Int32: the start index of each location's tags, the end index of the last, then the tags (`geoTagId`), nearest
   * first.
   */
  readonly tags: SharedArrayBuffer;
  readonly locationCount: number;
}

export interface GeoRoots {
  readonly v4: number;
  readonly v6: number;
}
