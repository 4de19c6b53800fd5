import type { Informer } from "@meridian/controller";
import type { EndpointSlice } from "@meridian/kube";
import { memoizedLengthMin } from "../decide/memoize-on-list.ts";
import { sliceSummary, type SliceSummary } from "../references/service-ports.ts";
import { serviceKeyOf } from "./cache-transforms.ts";

const indexName = "service";

/** Finds the EndpointSlices of a Service, by its `namespace/name`. */
export class SliceIndex {
  readonly #lister: Informer<EndpointSlice>["lister"];
  readonly #summaries: ReadonlyMap<string, SliceSummary>;
  /** By Service. A list whose length differs from the index is outdated, because a slice has left. */
  readonly #lists = new Map<string, readonly SliceSummary[]>();

  constructor(informer: Informer<EndpointSlice>) {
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

  /** A long list is reused until one of its slices changes, so that readers can use `memoizeOnList`. */
  summariesOf(serviceKey: string): readonly SliceSummary[] {
    const keys = this.#lister.keysByIndex(indexName, serviceKey);
    const known = this.#lists.get(serviceKey);
    if (known?.length === keys.size) return known;
    const list = [...keys].flatMap((key) => this.#summaries.get(key) ?? []);
    if (list.length >= memoizedLengthMin) this.#lists.set(serviceKey, list);
    return list;
  }

  /** A list that nobody reads again would keep deleted slices in memory. */
  #dropOutdated(): void {
    for (const [key, { length }] of this.#lists)
      if (length !== this.#lister.keysByIndex(indexName, key).size) this.#lists.delete(key);
  }
}
