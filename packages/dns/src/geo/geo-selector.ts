import { GeoClient } from "./geo-client.ts";
import type { GeoState } from "./geo-state.ts";

/** The selector's view of an RRset. One instance can be reused for all queries. */
export interface GeoSet {
  count: number;
  /** If true, records are selected by `tags`, as for `groups`. Otherwise they are selected by their addresses. */
  byTag: boolean;
  /** The `geoTagId` of each record's group, starting at `tagsAt`. 0 means no group. */
  tags: Int32Array;
  tagsAt: number;
  /** The records' addresses, starting at `addressAt` and `stride` bytes apart. `octetCount` is 0 if there are none. */
  octets: Uint8Array;
  addressAt: number;
  stride: number;
  octetCount: 0 | 4 | 16;
}

/** An IP address in network byte order. */
export interface GeoAddress {
  readonly octets: Uint8Array;
  /** Offset of the address in `octets`. */
  readonly at: number;
  readonly octetCount: 4 | 16;
}

/** The result of a selection. The object is reused, so it is valid only until the next selection. */
export interface GeoChoice {
  /** The first `count` entries are the indexes of the selected records, in ascending order. */
  readonly indexes: Uint16Array;
  count: number;
  /** The prefix length for which the selection is valid (RFC 7871 §7.2.1). It may exceed the source prefix length. */
  scope: number;
}

/** More records than fit in a message. */
const recordsMax = 8192;
const cacheSlots = 1024;
const cacheShift = 22;

/**
 * Selects records by the client's location. It does not allocate, and the result depends only on `GeoState`, so all
 * threads select the same records.
 *
 * Different selections from one RRset never have overlapping scopes: a selection depends only on the trie leaf, and
 * leaves are disjoint prefixes.
 */
export class GeoSelector {
  /** The default client of `select`. Call its `read` with the query first. `update` also updates it. */
  readonly client: GeoClient = new GeoClient();
  readonly #choice: GeoChoice = { indexes: new Uint16Array(recordsMax), count: 0, scope: 0 };
  #trie: Int32Array = new Int32Array();
  #values: Int32Array = new Int32Array();
  #tags: Int32Array = new Int32Array(2);
  #v4 = -1;
  #v6 = -1;
  #fieldCount = 0;
  #depth = 0;
  /** The location of each record in the current RRset. */
  readonly #targets: Int32Array = new Int32Array(recordsMax);
  readonly #cachedAddresses: Int32Array = new Int32Array(cacheSlots);
  /** -1 marks an empty slot. */
  readonly #cachedLocations: Int32Array = new Int32Array(cacheSlots).fill(-1);

  /** @param state the location data. Without it, all records are selected, with scope 0. */
  constructor(state?: GeoState) {
    if (state !== undefined) this.update(state);
  }

  /** Replaces the location data. */
  update(state: GeoState): void {
    this.#trie = new Int32Array(state.trie);
    this.#values = new Int32Array(state.values);
    this.#tags = new Int32Array(state.tags);
    this.#v4 = state.roots.v4;
    this.#v6 = state.roots.v6;
    this.#fieldCount = state.fieldCount;
    this.#cachedLocations.fill(-1);
    this.client.update(state);
  }

  /** Selects the records that match the client's location, or all records if none match. */
  select(set: GeoSet, client: GeoAddress = this.client): GeoChoice {
    const choice = this.#choice;
    const location = this.#locate(client.octets, client.at, client.octetCount);
    choice.scope = this.#depth;
    choice.count = 0;
    if (set.byTag) this.#chooseByTag(set, location);
    else if (set.octetCount !== 0) this.#chooseByAddress(set, location, set.octetCount);
    if (choice.count === 0) {
      const { indexes } = choice;
      for (let index = 0; index < set.count; index++) indexes[index] = index;
      choice.count = set.count;
    }
    return choice;
  }

  /** The scope that any selection for this address has. */
  scopeOf({ octets, at, octetCount }: GeoAddress): number {
    this.#locate(octets, at, octetCount);
    return this.#depth;
  }

  /** Whether an address has a tag or a field value. A record without either is never preferred for any client. */
  isLocated({ octets, at, octetCount }: GeoAddress): boolean {
    const location = this.#locate(octets, at, octetCount);
    // Location 0 has the tags for unknown clients, which say nothing about this address.
    if (location === 0) return false;
    const values = this.#values.subarray(location * this.#fieldCount, (location + 1) * this.#fieldCount);
    return this.#tags[location]! < this.#tags[location + 1]! || values.some((value) => value !== 0);
  }

  /** Matches groups by the location's tags, then by its field values: the value `eu` selects the group `eu`. */
  #chooseByTag(set: GeoSet, location: number): void {
    const choice = this.#choice;
    const tags = this.#tags;
    const end = tags[location + 1]!;
    for (let at = tags[location]!; at < end && choice.count === 0; at++) this.#chooseGroup(set, tags[at]!);
    const valuesEnd = (location + 1) * this.#fieldCount;
    for (let at = valuesEnd - this.#fieldCount; at < valuesEnd && choice.count === 0; at++)
      this.#chooseGroup(set, this.#values[at]!);
  }

  #chooseGroup({ count, tags, tagsAt }: GeoSet, wanted: number): void {
    if (wanted === 0) return;
    const choice = this.#choice;
    for (let index = 0; index < count; index++)
      if (tags[tagsAt + index] === wanted) choice.indexes[choice.count++] = index;
  }

  /**
   * Matches the client's tags against the first tag of each target's location, then compares each field as k8gb does.
   */
  #chooseByAddress(set: GeoSet, location: number, octetCount: 4 | 16): void {
    const choice = this.#choice;
    const { count } = set;
    const targets = this.#targets;
    for (let index = 0; index < count; index++)
      targets[index] = this.#targetLocation(set.octets, set.addressAt + index * set.stride, octetCount);
    const tags = this.#tags;
    const end = tags[location + 1]!;
    for (let at = tags[location]!; at < end && choice.count === 0; at++) {
      for (let index = 0; index < count; index++) {
        const target = targets[index]!;
        const tagAt = tags[target]!;
        if (tagAt < tags[target + 1]! && tags[tagAt] === tags[at]) choice.indexes[choice.count++] = index;
      }
    }
    const fields = this.#fieldCount;
    const values = this.#values;
    for (let field = 0; field < fields && choice.count === 0; field++) {
      const wanted = values[location * fields + field]!;
      if (wanted === 0) continue;
      for (let index = 0; index < count; index++)
        if (values[targets[index]! * fields + field] === wanted) choice.indexes[choice.count++] = index;
    }
  }

  /** Returns the location of a target. IPv4 results are cached, because the same few targets recur. */
  #targetLocation(octets: Uint8Array, at: number, octetCount: 4 | 16): number {
    if (octetCount === 16) return this.#locate(octets, at, 16);
    const address = (octets[at]! << 24) | (octets[at + 1]! << 16) | (octets[at + 2]! << 8) | octets[at + 3]!;
    const slot = Math.imul(address, 0x9e3779b1) >>> cacheShift;
    if (this.#cachedAddresses[slot] !== address || this.#cachedLocations[slot]! < 0) {
      this.#cachedAddresses[slot] = address;
      this.#cachedLocations[slot] = this.#locate(octets, at, 4);
    }
    return this.#cachedLocations[slot]!;
  }

  /** Returns the location of an address and sets `#depth` to the prefix length of its leaf. */
  #locate(octets: Uint8Array, at: number, octetCount: 4 | 16): number {
    const trie = this.#trie;
    let reference = octetCount === 4 ? this.#v4 : this.#v6;
    let depth = 0;
    while (reference >= 0) {
      const bit = (octets[at + (depth >>> 3)]! >>> (7 - (depth & 7))) & 1;
      reference = trie[2 * reference + bit]!;
      depth++;
    }
    this.#depth = depth;
    return ~reference;
  }
}
