import { DnsError } from "../dns-error.ts";
import type { GeoMap } from "./geo-map.ts";
import type { GeoNetwork } from "./geo-network.ts";
import type { GeoState } from "./geo-state.ts";
import { geoTagId } from "./geo-tag.ts";
import { importMmdb } from "./import-mmdb.ts";
import type { MmdbFile } from "./mmdb-file.ts";
import { recordsBetweenPauses, TrieBuilder, type Pause, type TrieReference } from "./trie-builder.ts";

/** The sources of location data for {@link compileGeo}. */
export interface GeoInputs {
  /**
   * The database fields by which targets and clients are compared, as dotted paths in order of priority, such as
   * `country.iso_code` or `subdivisions.0.iso_code`. k8gb's default is `datacenter`.
   */
  readonly fields: readonly string[];
  readonly database?: MmdbFile | undefined;
  /** The map's networks override the database, field by field. */
  readonly map?: GeoMap | undefined;
  /** Networks of the resolvers whose EDNS Client Subnet option is trusted. Default: all resolvers. */
  readonly trusted?: readonly GeoNetwork[] | undefined;
}

/** The raw field values and tags of a network, before they are reduced to a location. */
interface Place {
  readonly values: readonly (string | undefined)[];
  /** Set only for networks from the map. */
  readonly tags: readonly string[];
}

/** Each location repeats its list in `GeoState.tags`, at four bytes per tag. */
const locationTagsMax = 4_000_000;
/** Over twice the number of cities or autonomous systems in public databases. */
const placesMax = 500_000;
/** Below this many entries, a Map grows by less than 1 MiB at once. */
const smallMapSize = 16_384;
const noTags: readonly string[] = [];
const countryField = "country.iso_code";
const continentField = "continent.code";
const subdivisionField = "subdivisions.0.iso_code";
/** Field aliases that a map may use. */
const shortNames: Readonly<Record<string, string>> = {
  [countryField]: "country",
  [continentField]: "continent",
  [subdivisionField]: "subdivision",
};

/**
 * IPv6 prefixes that embed an IPv4 address (RFC 4291 §2.5.5.2, RFC 6052 §2.1, RFC 3056). Such clients are located by
 * the IPv4 address.
 */
const embeddings: readonly { readonly head: readonly number[]; readonly prefix: number }[] = [
  { head: [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff], prefix: 96 },
  { head: [0, 0x64, 0xff, 0x9b], prefix: 96 },
  { head: [0x20, 0x02], prefix: 16 },
];

/**
 * Merges the database and the map into one trie per address family. Each leaf is a location that differs by `fields` or
 * tags. `pause` is awaited every few milliseconds, and is given the size of a large allocation before it happens.
 *
 * @throws DnsError `BadGeoData` if the database is corrupt, or `TooLarge`
 */
export async function compileGeo(
  { fields, database, map, trusted }: GeoInputs,
  onPause: Pause = async () => {},
): Promise<GeoState> {
  const wanted = [...new Set([...fields, ...placeFields(map)])];
  const tagLists = new TagListTable();
  const places = new PlaceTable(wanted, tagLists);
  const pause: Pause = (nextBytes) => onPause(nextBytes ?? places.growthBytes);
  const mapNodes = map?.networks.reduce((sum, { prefix }) => sum + prefix, 0) ?? 0;
  const builder = new TrieBuilder(mapNodes + (database?.nodeCount ?? 0));
  const imported =
    database === undefined
      ? { v4: ~0, v6: ~0 }
      : await importMmdb(builder, database, {
          leafOf: (recordAt) =>
            places.add({
              values: wanted.map((path) => database.field(recordAt, path.split("."))),
              tags: noTags,
            }),
          pause,
        });
  const withNetworks = async (lower: TrieReference, octetCount: 4 | 16): Promise<TrieReference> => {
    const upper = await networkTrie(builder, { octetCount, map, wanted, places, pause });
    return builder.overlay(lower, upper, { join: places.join, pause });
  };
  const v4 = await withNetworks(imported.v4, 4);
  const v6 = await withNetworks(withEmbeddings(builder, imported.v6, v4), 16);
  const locations = new LocationTable(fields, { wanted, map, tagLists });
  const locationOf = new Int32Array(places.size).fill(-1);
  const { trie, roots } = await builder.freeze([v4, v6], {
    leafOf: (place) => {
      if (locationOf[place] === -1) locationOf[place] = locations.of(places.at(place));
      return locationOf[place]!;
    },
    pause,
  });
  const state = { trie, roots: { v4: roots[0]!, v6: roots[1]! }, ...locations.share() };
  return trusted === undefined ? state : { ...state, trusted: await trustTries(trusted, pause) };
}

function withEmbeddings(builder: TrieBuilder, v6: TrieReference, v4: TrieReference): TrieReference {
  return embeddings.reduce((base, { head, prefix }) => {
    const octets = new Uint8Array(16);
    octets.set(head);
    return builder.with(base, { octets, prefix }, v4);
  }, v6);
}

async function trustTries(
  trusted: readonly GeoNetwork[],
  pause: Pause,
): Promise<NonNullable<GeoState["trusted"]>> {
  const builder = new TrieBuilder();
  const rootOf = (octetCount: 4 | 16, base: TrieReference): TrieReference =>
    trusted
      .filter((network) => network.octetCount === octetCount)
      .reduce((root, network) => builder.with(root, network, ~1), base);
  const v4 = rootOf(4, ~0);
  const v6 = rootOf(16, withEmbeddings(builder, ~0, v4));
  const { trie, roots } = await builder.freeze([v4, v6], { leafOf: (leaf) => leaf, pause });
  return { trie, v4: roots[0]!, v6: roots[1]! };
}

/** Returns the database fields needed to match the map's countries and continents. */
function placeFields(map: GeoMap | undefined): readonly string[] {
  if (map === undefined) return [];
  const codes = [...map.countries.keys()];
  return [
    ...(codes.length > 0 ? [countryField] : []),
    ...(codes.some((code) => code.includes("-")) ? [subdivisionField] : []),
    ...(map.continents.size > 0 ? [continentField] : []),
  ];
}

async function networkTrie(
  builder: TrieBuilder,
  given: {
    readonly octetCount: 4 | 16;
    readonly map: GeoMap | undefined;
    readonly wanted: readonly string[];
    readonly places: PlaceTable;
    readonly pause: Pause;
  },
): Promise<TrieReference> {
  const networks = (given.map?.networks ?? []).filter(({ octetCount }) => octetCount === given.octetCount);
  let root: TrieReference = ~0;
  // Insert longer prefixes last, so that they override shorter ones.
  for (const [index, network] of networks.toSorted((a, b) => a.prefix - b.prefix).entries()) {
    if ((index + 1) % recordsBetweenPauses === 0) await given.pause();
    const values = given.wanted.map(
      (path) => network.values.get(path) ?? network.values.get(shortNames[path] ?? path),
    );
    root = builder.with(root, network, ~given.places.add({ values, tags: network.tags }));
  }
  return root;
}

/** Interns lists of tags, so that a long one is held once while compiling, however many locations have it. */
class TagListTable {
  /** The `geoTagId`s of each list. */
  readonly lists: (readonly number[])[] = [];
  readonly #numbers = new Map<string, number>();
  readonly #ofList = new WeakMap<readonly string[], number>();

  of(tags: readonly string[]): number {
    return this.#ofList.getOrInsertComputed(tags, () => {
      const ids = tags.map(geoTagId);
      return this.#numbers.getOrInsertComputed(ids.join(), () => this.lists.push(ids) - 1);
    });
  }
}

/** Interns places as integer IDs. ID 0 is the unknown place. */
class PlaceTable {
  readonly #places: Place[] = [];
  readonly #numbers = new Map<string, number>();
  readonly #joined = new Map<string, number>();
  readonly #fields: readonly string[];
  readonly #tagLists: TagListTable;

  constructor(fields: readonly string[], tagLists: TagListTable) {
    this.#fields = fields;
    this.#tagLists = tagLists;
    this.add({ values: fields.map(() => undefined), tags: noTags });
  }

  get size(): number {
    return this.#places.length;
  }

  /** What a large table of places or locations allocates at once when it doubles, which any step can cause. */
  get growthBytes(): number | undefined {
    const entries = this.size + this.#joined.size;
    return entries < smallMapSize ? undefined : 72 * entries;
  }

  /** @throws DnsError `TooLarge` */
  add(place: Place): number {
    const ids = place.values.map((value) => (value === undefined ? "" : geoTagId(value)));
    const key = [...ids, this.#tagLists.of(place.tags)].join();
    const known = this.#numbers.get(key);
    if (known !== undefined) return known;
    if (this.size > placesMax)
      throw new DnsError(
        "TooLarge",
        `there are over ${placesMax} distinct values of ${this.#fields.join(", ")}; use fields with fewer values, such as ${countryField}`,
      );
    this.#numbers.set(key, this.#places.length);
    return this.#places.push(place) - 1;
  }

  at(number: number): Place {
    return this.#places[number]!;
  }

  /** Merges two places. `upper` wins, and `lower` fills in its missing values. */
  readonly join = (lower: number, upper: number): number => {
    const key = `${lower} ${upper}`;
    return this.#joined.getOrInsertComputed(key, () => {
      const below = this.at(lower);
      const { values, tags } = this.at(upper);
      return this.add({ values: values.map((value, index) => value ?? below.values[index]), tags });
    });
  };
}

/** Interns locations. Places with the same compared fields and tags share one location. */
class LocationTable {
  readonly #numbers = new Map<string, number>();
  readonly #values: number[] = [];
  /** The number of each location's list in `#tagLists`. */
  readonly #tags: number[] = [];
  readonly #tagLists: TagListTable;
  readonly #fields: readonly string[];
  readonly #wanted: readonly string[];
  readonly #map: GeoMap | undefined;

  constructor(
    fields: readonly string[],
    {
      wanted,
      map,
      tagLists,
    }: {
      readonly wanted: readonly string[];
      readonly map: GeoMap | undefined;
      readonly tagLists: TagListTable;
    },
  ) {
    this.#fields = fields;
    this.#wanted = wanted;
    this.#map = map;
    this.#tagLists = tagLists;
    this.of({ values: wanted.map(() => undefined), tags: noTags });
  }

  share(): Pick<GeoState, "values" | "tags" | "fieldCount" | "locationCount"> {
    const locationCount = this.#tags.length;
    const lists = this.#tags.map((list) => this.#tagLists.lists[list]!);
    const tagCount = lists.reduce((sum, { length }) => sum + length, 0);
    if (tagCount > locationTagsMax)
      throw new DnsError(
        "TooLarge",
        `the ${locationCount} locations have over ${locationTagsMax} geo tags in total; shorten the map's lists of tags, or use fewer fields`,
      );
    const tags = new Int32Array(new SharedArrayBuffer(4 * (locationCount + 1 + tagCount)));
    tags[0] = locationCount + 1;
    for (const [location, ids] of lists.entries()) {
      tags.set(ids, tags[location]);
      tags[location + 1] = tags[location]! + ids.length;
    }
    const values = shared(this.#values);
    return { values, tags: tags.buffer, fieldCount: this.#fields.length, locationCount };
  }

  of(place: Place): number {
    const value = (path: string): string | undefined => place.values[this.#wanted.indexOf(path)];
    const values = this.#fields.map((path) => geoTagId(value(path) ?? ""));
    const tags = this.#tagLists.of(this.#tagsOf(place, value));
    const key = `${values.join()} ${tags}`;
    const known = this.#numbers.get(key);
    if (known !== undefined) return known;
    this.#numbers.set(key, this.#tags.length);
    this.#values.push(...values);
    return this.#tags.push(tags) - 1;
  }

  /**
   * Returns the tags of the network, subdivision, country or continent, in that order of precedence. A place without
   * any data gets the map's `unknown` tags.
   */
  #tagsOf({ values, tags }: Place, value: (path: string) => string | undefined): readonly string[] {
    const map = this.#map;
    if (map === undefined || tags.length > 0) return tags;
    const code = (path: string): string => value(path)?.toUpperCase() ?? "";
    const found =
      map.countries.get(`${code(countryField)}-${code(subdivisionField)}`) ??
      map.countries.get(code(countryField)) ??
      map.continents.get(code(continentField));
    return found ?? (values.every((each) => each === undefined) ? map.unknown : noTags);
  }
}

function shared(numbers: readonly number[]): SharedArrayBuffer {
  const buffer = new SharedArrayBuffer(4 * numbers.length);
  new Int32Array(buffer).set(numbers);
  return buffer;
}
