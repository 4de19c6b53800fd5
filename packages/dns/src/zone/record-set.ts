/** How the records of an RRset are selected and ordered for each response. Policies nest up to 8 levels deep. */
export type AnswerPolicy =
  /** All records, in the order given. */
  | { readonly kind: "fixed" }
  /** All records, round robin: each response starts with the next record. */
  | { readonly kind: "rotate" }
  /**
   * One group per response, selected with probability weight / sum of weights, so the ratio holds even if resolvers
   * shuffle records. Groups with weight 0 are selected only if all weights are 0. Weights are integers from 0 to
   * 1,000,000.
   */
  | { readonly kind: "weighted"; readonly groups: readonly WeightedGroup[] }
  /**
   * All records, in a weighted random order, as in k8gb. Groups are sampled without replacement, each with probability
   * weight / remaining weight, and groups with weight 0 come last. Records within a group are shuffled. Because
   * resolvers shuffle records, this only steers clients that query the server directly and use the first record.
   */
  | { readonly kind: "weightedOrder"; readonly groups: readonly WeightedGroup[] }
  /**
   * The records near the client, in the order given, or all records if the client's location is unknown or none match.
   * With `groups`, the first of the location's tags that has records is used. Without them, the records' own addresses
   * are located and matched against the client on the first field that gives any match, as in k8gb.
   *
   * With `weights`, only one group's selected records are returned. It is drawn as for `weighted`, among the groups
   * that have a selected record. Records in no group form a group with weight 0.
   */
  | {
      readonly kind: "geo";
      readonly groups?: readonly GeoGroup[];
      readonly weights?: readonly WeightedGroup[];
    }
  /**
   * The authority's `internalClients` get `internal`, and everyone else gets the set's own data by `policy`. Both
   * policies default to `fixed`. An audience without data gets NODATA. It must be the outermost policy, and is not
   * allowed for CNAME, DNAME, NS or DS. Zone transfers and glue contain the set's own data.
   */
  | {
      readonly kind: "split";
      readonly internal: { readonly data: readonly string[]; readonly policy?: AnswerPolicy };
      readonly policy?: AnswerPolicy;
    };

/** The records for one location. */
export interface GeoGroup {
  /** Compared exactly with the tags and field values of a client's location. */
  readonly tag: string;
  /** RDATA in presentation format. */
  readonly data: readonly string[];
}

/** Records that are returned together, and their weight. */
export interface WeightedGroup {
  readonly weight: number;
  /** The geo tag under which responses with this group are counted. */
  readonly tag?: string;
  /** RDATA in presentation format. A group without data is ignored. */
  readonly data: readonly string[];
  /**
   * How the group is answered once it is drawn. Only for `weighted`. Defaults to `rotate`. A group with a policy is not
   * counted under `tag`; a draw within that policy is counted instead.
   */
  readonly policy?: AnswerPolicy;
}

/** An RRset: the records of one owner name and type, in presentation format. */
export interface RecordSet {
  /** The absolute owner name. It is case-insensitive, and the trailing dot is optional. */
  readonly name: string;
  /** A mnemonic such as `A`, or `TYPE666`. */
  readonly type: string;
  /** In seconds. */
  readonly ttl: number;
  /**
   * The RDATA of each record in presentation format, with absolute names. An empty list makes the name exist without
   * data: queries get NODATA, and wildcards do not match it.
   */
  readonly data: readonly string[];
  /** Defaults to `fixed`. */
  readonly policy?: AnswerPolicy;
}
