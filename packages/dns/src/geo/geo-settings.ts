import { networkFromText, type GeoNetwork } from "./geo-network.ts";
import type { GeoSourceOptions, WatchedFile } from "./geo-source.ts";

/** The `geo` section of a configuration file. */
export interface GeoSettings {
  /** Path of a MaxMind DB. */
  readonly database?: string;
  /** The database fields to compare, as dotted paths in order of priority. Default `datacenter`. */
  readonly fields?: readonly string[];
  /** Path of a map of networks, countries and continents. */
  readonly map?: string;
  /** Networks of the resolvers whose EDNS Client Subnet option is trusted. Default: all resolvers. */
  readonly resolvers?: readonly string[];
  /** Interval between checks for file changes. Default 10. */
  readonly pollSeconds?: number;
}

/** Options for a `GeoSource`, or the validation errors of the settings. */
export type ReadGeoSettings =
  | { readonly options: Omit<GeoSourceOptions, "onState" | "onProblems">; readonly problems?: undefined }
  | { readonly options?: undefined; readonly problems: readonly string[] };

/** Validates settings that have already been type-checked. `open` returns the file for a path. */
export function readGeoSettings(settings: GeoSettings, open: (path: string) => WatchedFile): ReadGeoSettings {
  const problems: string[] = [];
  const { database, map, fields = ["datacenter"], resolvers, pollSeconds } = settings;
  for (const field of fields)
    if (!/^[^.\s]+(\.[^.\s]+)*$/.test(field))
      problems.push(`geo.fields: ${JSON.stringify(field)} is not a dotted path, such as country.iso_code`);
  const trusted: GeoNetwork[] = [];
  for (const text of resolvers ?? []) {
    const network = networkFromText(text);
    if (typeof network === "string") problems.push(`geo.resolvers: ${network}`);
    else trusted.push(network);
  }
  if (pollSeconds !== undefined && !(pollSeconds > 0))
    problems.push(`geo.pollSeconds must be greater than 0, got ${pollSeconds}`);
  if (problems.length > 0) return { problems };
  return {
    options: {
      fields,
      ...(database === undefined ? {} : { database: open(database) }),
      ...(map === undefined ? {} : { map: open(map) }),
      ...(resolvers === undefined ? {} : { trusted }),
      ...(pollSeconds === undefined ? {} : { pollMs: pollSeconds * 1000 }),
    },
  };
}
