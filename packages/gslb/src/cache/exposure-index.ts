import type { Informer } from "@meridian/controller";
import type { Service } from "@meridian/kube";
import { exposedServiceKeys, isExposed } from "../references/exposed-services.ts";
import { decodingCost } from "../references/resolution-cost.ts";

const indexName = "exposure";
/**
 * Any namespace can give its Services the address or the labels of a proxy, and every Gslb behind that proxy then reads
 * them. So a lookup stops reading a namespace at this `decodingCost`: about 100 ordinary Services, or 2,000 ports.
 */
const namespaceCostMax = 30_000;

interface ExposedService {
  readonly namespace: string;
  readonly key: string;
  readonly createdAtMs: number;
  readonly cost: number;
}

/** Finds exposed Services by their `exposedServiceKeys`. */
export class ExposureIndex {
  readonly #lister: Informer<Service>["lister"];
  readonly #services: ReadonlyMap<string, ExposedService>;
  /** The results that leave Services out. One is outdated if the number of matches differs, as after a deletion. */
  readonly #results = new Map<string, { readonly matchCount: number; readonly keys: readonly string[] }>();

  constructor(informer: Informer<Service>) {
    this.#lister = informer.lister;
    this.#services = informer.addSummaries(indexName, (service) => {
      const summary = summaryOf(service);
      if (summary !== undefined) this.#results.clear();
      return summary;
    });
    informer.addIndex(indexName, exposedServiceKeys);
  }

  /** The keys of each namespace's oldest Services, so that no Service displaces an older one or one of another namespace. */
  keysOf(indexKey: string): readonly string[] {
    const matches = this.#lister.keysByIndex(indexName, indexKey);
    const known = this.#results.get(indexKey);
    if (known?.matchCount === matches.size) return known.keys;
    const keys = this.#oldestOf(matches);
    if (keys.length < matches.size) this.#results.set(indexKey, { matchCount: matches.size, keys });
    return keys;
  }

  #oldestOf(matches: ReadonlySet<string>): readonly string[] {
    const services = Array.from(matches, (key) => this.#services.get(key)!);
    services.sort((a, b) => a.createdAtMs - b.createdAtMs || (a.key < b.key ? -1 : 1));
    const spent = new Map<string, number>();
    const keys: string[] = [];
    for (const { key, namespace, cost } of services) {
      const before = spent.get(namespace) ?? 0;
      if (before >= namespaceCostMax) continue;
      spent.set(namespace, before + cost);
      keys.push(key);
    }
    return keys;
  }
}

/** The index's memory for a Service, in addition to the fixed cost of a cached object, which covers 16 entries. */
export function exposureIndexBytes(service: Service): number {
  return 256 * Math.max(0, exposedServiceKeys(service).length - 16);
}

function summaryOf(service: Service): ExposedService | undefined {
  if (!isExposed(service.spec)) return undefined;
  const { namespace = "", name, creationTimestamp } = service.metadata;
  return {
    namespace,
    key: `${namespace}/${name}`,
    createdAtMs: Date.parse(creationTimestamp ?? "") || 0,
    cost: decodingCost(service),
  };
}
