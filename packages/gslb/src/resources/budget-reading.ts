/** The state of a memory budget, for metrics. */
export interface BudgetReading {
  readonly limitBytes: number;
  readonly usedBytes: number;
  readonly refused: readonly OverBudgetObject[];
}

/** The use of a further limit within a budget, which can be reached before the budget's own. */
export interface SubLimit extends Omit<BudgetReading, "refused"> {
  /** The limit's name in metrics. */
  readonly budget: string;
  /** The namespace or object that is nearest to the limit. */
  readonly name?: string;
}

/** An object that is not served in full, or not cached, because of the memory budget. */
export interface OverBudgetObject {
  /** `Zone` stands for the hosts of a zone that only peers declare. `Peer` and `Addresses` are not Kubernetes kinds either. */
  readonly kind: string;
  /** Empty for those three, and for a ZoneDelegation. */
  readonly namespace: string;
  readonly name: string;
  /** `object`, `namespace`, `total`, `cache`, `map`, `zones`, `addresses`, `outside-probes` or `outside-reports`. */
  readonly limit: string;
  /** Names the object, the limit and the remedy. */
  readonly message: string;
  /** Set for the limit `cache` if the ignored objects of the namespace include static records. */
  readonly hasStaticRecords?: boolean;
}

/** The remedy for the limits that follow the cache budget. */
export const raiseCacheLimit =
  "raise the operator's memory limit, and MERIDIAN_BUDGET_CACHE_MIB and MERIDIAN_BUDGET_MIB if they are set";

/** Part of the message for an object that is not cached, by which `isCacheOmission` recognizes it. */
export const cacheOmissionText = "because its namespace exceeds its part of";

/** Part of the message for a truncated map, by which `isMapTruncation` recognizes it. */
export const mapTruncationText = "entries, and the operator ignores the rest";
