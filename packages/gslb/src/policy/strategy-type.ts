/** How a host's clusters are chosen. `geoip` decides like `roundRobin`; the DNS server applies locations per query. */
export type Strategy =
  | { readonly type: "roundRobin"; readonly weight?: Readonly<Record<string, number>> }
  | { readonly type: "geoip" }
  | {
      readonly type: "failover";
      readonly primaryGeoTag: string;
      /** Geo tags in order of preference, starting with the primary. Unlisted clusters come last, together. */
      readonly order?: readonly string[];
    };
