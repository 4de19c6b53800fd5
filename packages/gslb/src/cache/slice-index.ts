import type { Informer } from "@meridian/controller";
import type { EndpointSlice } from "@meridian/kube";
import { memoizedLengthMin } from "../decide/memoize-on-list.ts";
import { sliceSummary, type SliceSummary } from "../references/service-ports.ts";
import type { CacheBudget } from "./budget/cache-budget.ts";
import { serviceKeyOf } from "./cache-transforms.ts";

const indexName = "service";

interface SummaryList {
  readonly summaries: readonly SliceSummary[];
  /** The list is outdated if this differs from the index, because a slice has left. */
  readonly cachedCount: number;
}

/** Finds the EndpointSlices of a Service, by its `namespace/name`. */
export class SliceIndex {
  readonly #lister: Informer<EndpointSlice>["lister"];
  readonly #summaries: ReadonlyMap<string, SliceSummary>;
  readonly #budget: CacheBudget | undefined;
  /** By Service. */
  readonly #lists = new Map<string, SummaryList>();

  constructor(informer: Informer<EndpointSlice>, budget?: CacheBudget) {
    this.#budget = budget;
    budget?.on("slices", (serviceKey) => this.#lists.delete(serviceKey));
    this.#lister = informer.lister;
    informer.addIndex(indexName, (slice) => serviceKeyOf(slice) ?? []);
    this.#summaries = informer.addSummaries("endpoints", (slice) => {
      for (const key of serviceKeyOf(slice) ?? []) this.#lists.delete(key);
      return sliceSummary(slice);
    });
    informer.addHandler({ onKey: () => this.#dropOutdated() });
  }

  slicesOf(serviceKey: string): readonly EndpointSlice[] {
    return this.#lister.byIndex(indexName, serviceKey);
  }

  /**
   * Includes the slices that the cache budget omits. A long list is reused until one of its slices changes, so that
   * readers can use `memoizeOnList`.
   */
  summariesOf(serviceKey: string): readonly SliceSummary[] {
    const keys = this.#lister.keysByIndex(indexName, serviceKey);
    const known = this.#lists.get(serviceKey);
    if (known?.cachedCount === keys.size) return known.summaries;
    const cached = [...keys].flatMap((key) => this.#summaries.get(key) ?? []);
    const summaries = cached.concat(this.#budget?.omittedSlices(serviceKey) ?? []);
    if (summaries.length >= memoizedLengthMin)
      this.#lists.set(serviceKey, { summaries, cachedCount: cached.length });
    return summaries;
  }

  /** A list that nobody reads again would keep deleted slices in memory. */
  #dropOutdated(): void {
    for (const [key, { cachedCount }] of this.#lists)
      if (cachedCount !== this.#lister.keysByIndex(indexName, key).size) this.#lists.delete(key);
  }
}
