/** The rules that narrow a host's clusters down to an answer, in the order in which they apply. */
export interface Selection {
  /** The eligible clusters. Default: all. */
  readonly onlyClusters?: readonly string[];
  /** Priority groups such as `eu+us`, most preferred first. Unlisted clusters come last, together. */
  readonly order?: readonly string[];
  /** Applied by the DNS server for each query, after the client's location. */
  readonly weight?: Readonly<Record<string, number>>;
  /** Whether the private addresses of the chosen clusters are only for internal clients. */
  readonly hasInternalAnswers?: boolean;
}

/** A preset of the selection: `failover` has its primary as the default order, and `geoip` adds the client's location. */
export type Strategy = Selection &
  (
    | { readonly type: "roundRobin" }
    | { readonly type: "geoip" }
    | { readonly type: "failover"; readonly primaryGeoTag: string }
  );

/** The settings that keep addresses out of answers. They also hold while the spec is invalid, or a previous answer is served. */
export type Safeguards = Pick<Selection, "onlyClusters" | "hasInternalAnswers">;
