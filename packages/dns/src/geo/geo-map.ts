import { splitList } from "@meridian/runtime";
import { isYamlNull, readYaml, YamlError, type YamlEntry, type YamlNode } from "@meridian/runtime/yaml";
import { networkFromText, type GeoNetwork } from "./geo-network.ts";

/** Manually configured locations that supplement or override a geo database. */
export interface GeoMap {
  readonly networks: readonly MappedNetwork[];
  /** Geo tags, nearest first, by ISO 3166-1 code (`DE`) or ISO 3166-2 code (`US-CA`). */
  readonly countries: ReadonlyMap<string, readonly string[]>;
  /** Geo tags, nearest first, by MaxMind's continent code (`EU`). */
  readonly continents: ReadonlyMap<string, readonly string[]>;
  /** Geo tags for addresses with no known location. */
  readonly unknown: readonly string[];
  /** Probable mistakes that do not make the map invalid. */
  readonly warnings?: readonly GeoMapProblem[];
}

/** The location of one network in a geo map. */
export interface MappedNetwork extends GeoNetwork {
  /** Values by database field, such as `datacenter` or `country.iso_code`. */
  readonly values: ReadonlyMap<string, string>;
  /** Geo tags, nearest first. */
  readonly tags: readonly string[];
}

/** A validation error in a geo map. */
export interface GeoMapProblem {
  /** Line number, starting at 1. 0 refers to the whole file. */
  readonly line: number;
  /** A single line that names the field, the problem and the fix. */
  readonly message: string;
}

/** A parsed map, or its validation errors. */
export type GeoMapResult =
  | { readonly map: GeoMap; readonly problems?: undefined }
  | { readonly map?: undefined; readonly problems: readonly GeoMapProblem[] };

const problemsMax = 100;
/** A query may be compared with every tag of its location. */
const tagListLengthMax = 4096;
/** The size limit of YAML counts `eu, us` as one value, but each tag takes memory. */
const tagsMax = 500_000;
const continentCodes: readonly string[] = ["AF", "AN", "AS", "EU", "NA", "OC", "SA"];
/** The fields of a network that are looked up in a section. */
const sectionByField: ReadonlyMap<string, string> = new Map([
  ["country", "countries"],
  ["country.iso_code", "countries"],
  ["continent", "continents"],
  ["continent.code", "continents"],
]);

/**
 * Reads a map from YAML or JSON, given as text or as the bytes of a file.
 *
 *     networks:
 *       10.2.0.0/16: us                                    # a geo tag, or several in order
 *       10.2.3.0/24: { datacenter: eu-1, tags: [eu, us] }  # or database fields; the longest prefix wins
 *     countries: { DE: [eu, us], US-CA: us }
 *     continents: { EU: eu }
 *     unknown: [eu, us]
 */
export function parseGeoMap(text: string | Uint8Array): GeoMapResult {
  try {
    const reader = new MapReader();
    const map = reader.read(readYaml(text, { keepDuplicateKeys: true }));
    return reader.problems.length === 0 ? { map } : { problems: reader.problems };
  } catch (error) {
    if (error instanceof YamlError) return { problems: [{ line: error.line, message: error.reason }] };
    throw error;
  }
}

export function isEmptyGeoMap({ networks, countries, continents, unknown }: GeoMap): boolean {
  return networks.length + countries.size + continents.size + unknown.length === 0;
}

/** Returns the distinct geo tags that a map assigns. */
export function geoMapTags({ networks, countries, continents, unknown }: GeoMap): readonly string[] {
  const lists = [...networks.map(({ tags }) => tags), ...countries.values(), ...continents.values(), unknown];
  return [...new Set([...new Set(lists)].flat())];
}

/** Why the text cannot be a key in the section `countries` or `continents`. */
function codeProblem(section: string | undefined, text: string): string | undefined {
  if (section === undefined) return undefined;
  const code = text.trim().toUpperCase();
  if (section === "countries" && !/^[A-Z]{2}(-[A-Z0-9]{1,3})?$/.test(code))
    return `${text} is not an ISO 3166 code, such as DE or US-CA`;
  if (section === "continents" && !continentCodes.includes(code))
    return `${text} is not a continent code; use one of ${continentCodes.join(", ")}`;
  return undefined;
}

class MapReader {
  readonly problems: GeoMapProblem[] = [];
  readonly #warnings: GeoMapProblem[] = [];
  /** Equal lists are shared, because an alias can repeat a long one for every network. */
  readonly #tagLists = new Map<string, readonly string[]>();
  #tagCount = 0;

  read(root: YamlNode): GeoMap {
    const networks = new Map<string, MappedNetwork>();
    const countries = new Map<string, readonly string[]>();
    const continents = new Map<string, readonly string[]>();
    let unknown: readonly string[] = [];
    if (root.kind !== "map" && !isYamlNull(root))
      this.#report(
        root,
        "the geo map must be a mapping with the keys networks, countries, continents or unknown",
      );
    // A repeated section adds to the earlier one.
    for (const entry of root.kind === "map" ? root.entries : []) {
      const { key } = entry;
      if (key === "networks") this.#readNetworks(entry, networks);
      else if (key === "countries") this.#readPlaces(entry, countries);
      else if (key === "continents") this.#readPlaces(entry, continents);
      else if (key !== "unknown")
        this.#report(
          entry,
          `unknown key ${entry.label}; valid keys are networks, countries, continents and unknown`,
        );
      else if (!isYamlNull(entry.value)) unknown = this.#once(entry, unknown, this.#tags(entry));
    }
    const map = { networks: [...networks.values()], countries, continents, unknown };
    return this.#warnings.length === 0 ? map : { ...map, warnings: this.#warnings };
  }

  #readNetworks(section: YamlEntry, networks: Map<string, MappedNetwork>): void {
    for (const entry of this.#entries(section)) {
      const network = networkFromText(entry.key.trim());
      if (typeof network === "string") {
        this.#report(entry, `networks: ${network}`);
        continue;
      }
      const id = `${network.octets.join(".")}/${network.prefix}`;
      if (networks.has(id)) this.#report(entry, `networks: duplicate key ${entry.key}; keep one`);
      networks.set(id, { ...network, ...this.#readLocation(entry) });
    }
  }

  #readLocation(network: YamlEntry): Pick<MappedNetwork, "values" | "tags"> {
    const values = new Map<string, string>();
    if (network.value.kind !== "map") return { values, tags: this.#tags(network) };
    let tags: readonly string[] = [];
    for (const entry of network.value.entries) {
      const field = `${network.key} ${entry.key}`;
      const text = entry.value.kind === "scalar" ? entry.value.text.trim() : "";
      if (entry.key === "tags") tags = this.#once(entry, tags, this.#tags(entry, field));
      else if (text === "") this.#report(entry, `${field} must be a non-empty string, such as eu`);
      else values.set(entry.key, this.#once(entry, values.get(entry.key) ?? "", text));
      const problem = codeProblem(sectionByField.get(entry.key), text);
      if (problem !== undefined && this.#warnings.length < problemsMax)
        this.#warnings.push({ line: entry.line, message: `${field}: ${problem}` });
    }
    return { values, tags };
  }

  #readPlaces(section: YamlEntry, places: Map<string, readonly string[]>): void {
    for (const entry of this.#entries(section)) {
      const { key } = entry;
      const code = key.trim().toUpperCase();
      const problem = places.has(code) ? `duplicate key ${key}; keep one` : codeProblem(section.key, key);
      if (problem === undefined) places.set(code, this.#tags(entry));
      else this.#report(entry, problem);
    }
  }

  /** Reads `eu`, `[eu, us]` or `eu, us`. */
  #tags(entry: YamlEntry, field = entry.key): readonly string[] {
    const items = entry.value.kind === "list" ? entry.value.items : [entry.value];
    const text = items.map((item) => (item.kind === "scalar" ? item.text : "")).join();
    if (text.length > tagListLengthMax) {
      this.#report(entry, `${field} has more than ${tagListLengthMax} characters of geo tags; list fewer`);
      return [];
    }
    const tags = this.#tagLists.getOrInsertComputed(text, () => this.#splitTags(text, entry));
    // After a colon, it makes YAML read a field and its value as one string.
    if (tags.some((tag) => tag.includes("\u00a0")))
      this.#report(entry, `${field} has a non-breaking space (U+00A0); replace it with a plain space`);
    else if (tags.length > 0 && items.every(({ kind }) => kind === "scalar")) return tags;
    else this.#report(entry, `${field} must be a geo tag or a list of geo tags, such as [eu, us]`);
    return [];
  }

  /** @throws YamlError, to stop reading */
  #splitTags(text: string, { line }: YamlEntry): readonly string[] {
    const tags = splitList(text);
    this.#tagCount += tags.length;
    if (this.#tagCount <= tagsMax) return tags;
    throw new YamlError(
      line,
      `the distinct lists of geo tags exceed the limit of ${tagsMax} tags in total; shorten them, or use the same list for more networks`,
    );
  }

  /** Returns `value`, and reports a key that was already set to something else. */
  #once<T extends string | readonly string[]>(entry: YamlEntry, earlier: T, value: T): T {
    if (earlier.length > 0 && String(earlier) !== String(value))
      this.#report(entry, `duplicate key ${entry.key}; keep one`);
    return value;
  }

  #entries({ key, value }: YamlEntry): readonly YamlEntry[] {
    if (value.kind === "map") return value.entries;
    if (!isYamlNull(value)) this.#report(value, `${key} must be a mapping`);
    return [];
  }

  #report({ line }: { readonly line: number }, message: string): void {
    if (this.problems.length < problemsMax) this.problems.push({ line, message });
  }
}
