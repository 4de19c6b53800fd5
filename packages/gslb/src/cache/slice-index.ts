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
  /** By the index's set of keys. The lists are weak too, because one that nobody reads again may hold deleted slices. */
  readonly #lists = new WeakMap<ReadonlySet<string>, WeakRef<readonly SliceSummary[]>>();

  constructor(informer: Informer<EndpointSlice>) {
    this.#lister = informer.lister;
    informer.addIndex(indexName, (slice) => serviceKeyOf(slice) ?? []);
    this.#summaries = informer.addSummaries("endpoints", (slice) => {
      for (const key of serviceKeyOf(slice) ?? [])
        this.#lists.delete(this.#lister.keysByIndex(indexName, key));
      return sliceSummary(slice);
    });
  }

  slicesOf(serviceKey: string): readonly EndpointSlice[] {
    return this.#lister.byIndex(indexName, serviceKey);
  }

  /** A long list is reused until one of its slices changes, so that readers can use `memoizeOnList`. */
  summariesOf(serviceKey: string): readonly SliceSummary[] {
    const keys = this.#lister.keysByIndex(indexName, serviceKey);
    const known = this.#lists.get(keys)?.deref();
    // The lengths differ if a slice has left the Service.
    if (known?.length === keys.size) return known;
    const list = [...keys].flatMap((key) => this.#summaries.get(key) ?? []);
    if (list.length >= memoizedLengthMin) this.#lists.set(keys, new WeakRef(list));
    return list;
  }
}
