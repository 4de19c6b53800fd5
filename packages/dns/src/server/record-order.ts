import type { DatagramClient } from "@meridian/runtime";
import { GeoClient } from "../geo/geo-client.ts";
import { GeoSelector, type GeoChoice, type GeoSet } from "../geo/geo-selector.ts";
import type { GeoState } from "../geo/geo-state.ts";
import { typeA, typeAaaa } from "../message/type-numbers.ts";
import { choiceAt, sideOf } from "../zone/content-reader.ts";
import { set as setWord, setFlag, uncounted } from "../zone/zone-layout.ts";
import type { ZoneView } from "../zone/zone-view.ts";
import type { Audience } from "./audience.ts";
import type { FastRandom } from "./fast-random.ts";
import type { Query } from "./query.ts";

/** More records than a message holds. */
const recordsMax = 8192;
const headOctets = 12;

/** Selects and orders the records of RRsets with a `geo`, `weightedOrder` or `split` policy. Does not allocate. */
export class RecordOrder {
  /** The first `count` are the records to write, in order. */
  readonly indexes: Uint16Array = new Uint16Array(recordsMax);
  count = 0;
  /** The ECS scope prefix length if the answer depends on the client subnet, otherwise 0 (RFC 7871 §7.2.1). */
  scope = 0;
  /** The `geoTagId` of the group that `arrange` drew, or `uncounted`. */
  drawnTag: number = uncounted;
  readonly #random: FastRandom;
  readonly #audience: Audience;
  /** A bitmap of the records that the location selected. */
  readonly #selected: Int32Array = new Int32Array(recordsMax / 32);
  readonly #selector = new GeoSelector();
  readonly #client = new GeoClient();
  readonly #weights: Int32Array = new Int32Array(recordsMax);
  readonly #groups: Int32Array = new Int32Array(recordsMax);
  readonly #set: GeoSet = {
    count: 0,
    byTag: false,
    tags: new Int32Array(),
    tagsAt: 0,
    octets: new Uint8Array(),
    addressAt: 0,
    stride: 0,
    octetCount: 0,
  };
  #query: Query | undefined;
  #from: DatagramClient | undefined;

  constructor(random: FastRandom, audience: Audience) {
    this.#audience = audience;
    this.#random = random;
  }

  setGeo(geo: GeoState): void {
    this.#selector.update(geo);
    this.#client.update(geo);
  }

  releaseZones(): void {
    this.#set.tags = new Int32Array();
  }

  begin(query: Query, from: DatagramClient): void {
    this.#query = query;
    this.#from = from;
    this.scope = 0;
  }

  /** Returns the client's side of a `split` set, which may be empty. Any other set is returned unchanged. */
  forAudience(words: Int32Array, set: number): number {
    if ((words[set]! & setFlag.split) === 0) return set;
    const isInternal = this.#audience.isInternal(this.#query!, this.#from!);
    if (this.#audience.scope > this.scope) this.scope = this.#audience.scope;
    return sideOf(words, set, isInternal);
  }

  /** Limits the scope to the client's location, without selecting records. */
  scopeToLocation(): void {
    const client = this.#client;
    client.read(this.#query!, this.#from!);
    if (client.bySubnet) this.scope = Math.max(this.scope, this.#selector.scopeOf(client));
  }

  arrange(view: ZoneView, set: number): void {
    this.drawnTag = uncounted;
    if ((view.words[set]! & setFlag.geo) !== 0) this.#selectByLocation(view, set);
    else this.#drawOrder(view.words, set);
  }

  #selectByLocation(view: ZoneView, set: number): void {
    const { words, octets } = view;
    const type = words[set]! & 0xffff;
    const tail = choiceAt(words, set);
    const client = this.#client;
    client.read(this.#query!, this.#from!);
    const geo = this.#set;
    geo.count = Math.min(recordsMax, words[set + setWord.extent]! >>> 16);
    geo.byTag = words[tail] === 1;
    geo.tags = words;
    geo.tagsAt = tail + 1;
    geo.octets = octets;
    geo.addressAt = (set + setWord.body) * 4 + headOctets;
    geo.stride = words[set + setWord.tail]! >>> 16;
    geo.octetCount = type === typeA ? 4 : type === typeAaaa ? 16 : 0;
    const choice = this.#selector.select(geo, client);
    if (client.bySubnet && choice.scope > this.scope) this.scope = choice.scope;
    const groupsAt = tail + 1 + geo.count;
    if (words[groupsAt] !== 0) return this.#drawSelected(words, groupsAt, choice);
    for (let index = 0; index < choice.count; index++) this.indexes[index] = choice.indexes[index]!;
    this.count = choice.count;
  }

  /** Draws one of the weighted groups that have a selected record, and keeps its selected records. */
  #drawSelected(words: Int32Array, groupsAt: number, { indexes, count }: GeoChoice): void {
    const selected = this.#selected;
    const sums = this.#weights;
    const groups = this.#groups;
    const size = (this.#set.count + 31) >>> 5;
    for (let word = 0; word < size; word++) selected[word] = 0;
    for (let index = 0; index < count; index++)
      selected[indexes[index]! >>> 5]! |= 1 << (indexes[index]! & 31);
    let found = 0;
    let total = 0;
    for (
      let left = Math.min(words[groupsAt]!, recordsMax), at = groupsAt + 1;
      left > 0;
      left--, at += 2 + size
    ) {
      let shared = 0;
      for (let word = 0; word < size; word++) shared |= selected[word]! & words[at + 2 + word]!;
      if (shared === 0) continue;
      groups[found] = at;
      sums[found++] = total += words[at]!;
    }
    let group = 0;
    if (found > 1) {
      const drawn = this.#random.below(total > 0 ? total : found);
      if (total > 0) while (group < found - 1 && drawn >= sums[group]!) group++;
      else group = drawn;
    }
    const at = groups[group]!;
    this.drawnTag = words[at + 1]!;
    let kept = 0;
    for (let index = 0; index < count; index++) {
      const record = indexes[index]!;
      if (((words[at + 2 + (record >>> 5)]! >>> (record & 31)) & 1) !== 0) this.indexes[kept++] = record;
    }
    this.count = kept;
  }

  /** Samples groups without replacement, each with probability weight / remaining weight. Weight 0 comes last. */
  #drawOrder(words: Int32Array, set: number): void {
    const [weights, groups] = [this.#weights, this.#groups];
    let at = choiceAt(words, set);
    const groupCount = Math.min(words[at++]!, recordsMax);
    let total = 0;
    for (let group = 0; group < groupCount; group++) {
      groups[group] = at + 1;
      weights[group] = words[at]!;
      total += words[at]!;
      at += 2 + (words[at + 1]! & 0xffff);
    }
    this.count = 0;
    for (let left = groupCount; left > 0; left--) {
      const drawn = total > 0 ? this.#random.below(total) : 0;
      let group = 0;
      if (total > 0)
        for (let sum = weights[0]!; sum <= drawn && group < left - 1; sum += weights[group]!) group++;
      else group = this.#random.below(left);
      this.#append(words, groups[group]!);
      total -= weights[group]!;
      groups[group] = groups[left - 1]!;
      weights[group] = weights[left - 1]!;
    }
  }

  /** Appends a group's records in random order. */
  #append(words: Int32Array, at: number): void {
    const { indexes } = this;
    const size = Math.min(words[at]! & 0xffff, recordsMax - this.count);
    for (let index = 0; index < size; index++) {
      const place = this.count + this.#random.below(index + 1);
      indexes[this.count + index] = indexes[place]!;
      indexes[place] = words[at + 1 + index]!;
    }
    this.count += size;
  }
}
