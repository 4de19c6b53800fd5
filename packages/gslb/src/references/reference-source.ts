import { type EndpointSlice, type KubeObject, type LabelSelector, type Service } from "@meridian/kube";
import { readyNodes } from "../decide/health/health.ts";
import { memoizeOnList } from "../decide/memoize-on-list.ts";
import { ownAnnotations } from "../resources/gslb-annotations.ts";
import { kindName, serviceObjects, type ObjectKind } from "../resources/object-kind.ts";
import { shortText } from "../text/short-text.ts";
import { wideTextHash } from "../text/text-hash.ts";
import { itemCost, ResolutionCost } from "./resolution-cost.ts";
import type { SliceSummary } from "./service-ports.ts";

/** The state of a kind's informer cache. Its contents are reliable only when it is `complete`. */
export type CacheState =
  /** The cache has not synced yet. */
  | { readonly is: "waiting" }
  /** The API server does not serve the kind, so no such objects exist. */
  | { readonly is: "absent" }
  /** The objects cannot be listed, so their current state is unknown. */
  | { readonly is: "unreadable"; readonly message: string }
  | { readonly is: "complete" };

/** Reads the objects needed to resolve references from informer caches, never from the API server. */
export interface ReferenceSource {
  state(kind: ObjectKind): CacheState;
  /** Gets an object by `namespace/name`, or by name if the kind is cluster-scoped. */
  get<T extends KubeObject>(kind: ObjectKind<T>, key: string): T | undefined;
  /** See `Informer.decodeInSteps`. */
  decodeInSteps?(kind: ObjectKind, key: string): Iterable<void>;
  /** The EndpointSlices of a Service, by its `namespace/name`. */
  slicesOf(serviceKey: string): readonly EndpointSlice[];
  /** Unlike `slicesOf`, it decodes nothing, and includes the slices that are not cached. */
  sliceSummaries(serviceKey: string): readonly SliceSummary[];
  /** The keys of the Services that have this key among their `exposedServiceKeys`. */
  exposedServices(indexKey: string): readonly string[];
  /** The sorted keys of the objects that the selector matches. */
  matching(selection: Selection): readonly string[];
  /** Why an object that exists is not cached, if it is not. */
  omission?(kind: Pick<ObjectKind, "group" | "plural">, key: string): string | undefined;
  /** A Service that exists but is not cached, with only its name and ports. `undefined` if those are unknown too. */
  omittedService?(key: string): Service | undefined;
  /** The key of such an object that the selector matches. */
  omittedMatch?(selection: Selection): string | undefined;
}

/** The dependency key for an object: `routes.example demo/app`. */
export function objectDependency(kind: ObjectKind, key: string): string {
  return `${kindName(kind)} ${shortKey(key)}`;
}

/** Each Gslb keeps its dependencies, so a long key is hashed. Its start, with the namespace, is kept. */
function shortKey(key: string): string {
  return key.length <= 80 ? key : shortText(key, 64) + wideTextHash(key).toString(36);
}

/** What a reader needs of EndpointSlices: the nodes of ready endpoints, or only whether there are any. */
export type SlicePart = "nodes" | "readiness";

export function slicesDependency(serviceKey: string, part: SlicePart): string {
  return `slices ${serviceKey} ${part}`;
}

export function exposedServicesDependency(indexKey: string): string {
  return `exposed ${shortKey(indexKey)}`;
}

/** A label selector query for a kind, in one namespace or in all. */
export interface Selection<T extends KubeObject = KubeObject> {
  readonly kind: ObjectKind<T>;
  readonly selector: LabelSelector;
  readonly namespace?: string | undefined;
}

/** These objects stay decoded until the reference is resolved. */
const annotatedMax = 10;

/**
 * Reads from a source and records every lookup, whether or not it found anything. Only a change to a recorded
 * dependency can change the result.
 */
export class RecordedReads {
  readonly cost: ResolutionCost;
  readonly #namespace: string;
  readonly #source: ReferenceSource;
  readonly #objects = new Set<string>();
  readonly #selections: Selection[] = [];
  readonly #kinds = new Set<string>();
  readonly #annotated: KubeObject[] = [];
  /** The exposed Services whose decoding has been counted. */
  #exposed: Set<string> | undefined;

  /** @param namespace that of the Gslb */
  constructor(source: ReferenceSource, namespace: string, cost: ResolutionCost = new ResolutionCost()) {
    this.cost = cost;
    this.#namespace = namespace;
    this.#source = source;
  }

  /** The dependency keys of the lookups, as built by the `…Dependency` functions. */
  get objects(): ReadonlySet<string> {
    return this.#objects;
  }

  get selections(): readonly Selection[] {
    return this.#selections;
  }

  get kinds(): Iterable<string> {
    return this.#kinds;
  }

  /** The first objects from `get` that have annotations for Meridian. */
  get annotated(): Iterable<KubeObject> {
    return this.#annotated;
  }

  /** The number of recorded dependencies. It never decreases. */
  get size(): number {
    return this.#objects.size + this.#selections.length + this.#kinds.size;
  }

  state(kind: ObjectKind): CacheState {
    this.#kinds.add(kindName(kind));
    return this.#source.state(kind);
  }

  get<T extends KubeObject>(kind: ObjectKind<T>, key: string): T | undefined {
    return this.#get(kind, key, { isCounted: true });
  }

  /** Gets a Service for its health. One that is not cached has only its name and ports. */
  backendService(key: string): Service | undefined {
    return this.get(serviceObjects, key) ?? this.#source.omittedService?.(key);
  }

  /** Gets a Service that was found to be the proxy's. See `spendOnService`. */
  proxyService(key: string): Service | undefined {
    return this.#get(serviceObjects, key, { isCounted: this.#isOwn(key) });
  }

  #get<T extends KubeObject>(
    kind: ObjectKind<T>,
    key: string,
    { isCounted }: { readonly isCounted: boolean },
  ): T | undefined {
    this.#kinds.add(kindName(kind));
    this.cost.checkName(key);
    const dependency = objectDependency(kind, key);
    const object = this.#source.get(kind, key);
    if (this.#objects.has(dependency)) return object;
    this.#objects.add(dependency);
    if (isCounted) this.#spendOnObject(object);
    if (
      object !== undefined &&
      this.#annotated.length < annotatedMax &&
      ownAnnotations(object, 1) !== undefined
    )
      this.#annotated.push(object);
    return object;
  }

  /** Call it after `get`, which records the dependency. */
  omission(kind: ObjectKind, key: string): string | undefined {
    return this.#source.omission?.(kind, key);
  }

  /** The EndpointSlices of a Service, for a reader that needs only their ports and whether any endpoint is ready. */
  sliceSummaries(serviceKey: string): readonly SliceSummary[] {
    this.#objects.add(slicesDependency(serviceKey, "readiness"));
    const slices = this.#source.sliceSummaries(serviceKey);
    this.spendOnService(serviceKey, portCount(slices));
    return slices;
  }

  /** The nodes on which a Service has ready endpoints, sorted. */
  readyNodes(serviceKey: string): readonly string[] {
    this.#objects.add(slicesDependency(serviceKey, "nodes"));
    for (const { size } of this.#source.sliceSummaries(serviceKey))
      this.cost.spend(itemCost + 8 * size, "endpoints");
    return [...new Set(this.#source.slicesOf(serviceKey).flatMap(readyNodes))].sort();
  }

  /** What it costs a plan to count the endpoints of a Service once. */
  countingCost(serviceKey: string): number {
    const slices = this.#source.sliceSummaries(serviceKey);
    return memoizeOnList(slices, ["counting cost"], () =>
      slices.reduce((sum, { size }) => sum + (size >> 2), portCount(slices)),
    );
  }

  /** The exposed Services that have any of these index keys, sorted by name. */
  exposedServices(indexKeys: readonly string[]): readonly Service[] {
    const found = new Set<string>();
    for (const indexKey of indexKeys) {
      this.cost.spend(itemCost / 2, "addresses or selector labels");
      this.cost.checkName(indexKey);
      this.#objects.add(exposedServicesDependency(indexKey));
      for (const key of this.#source.exposedServices(indexKey)) {
        this.spendOnService(key, 8);
        found.add(key);
      }
    }
    return [...found].sort().map((key) => {
      const service = this.#source.get(serviceObjects, key)!;
      if (this.#isOwn(key) && !(this.#exposed ??= new Set()).has(key)) {
        this.#exposed.add(key);
        this.#spendOnObject(service);
      }
      return service;
    });
  }

  /**
   * Counts work on a Service only if it is in the Gslb's namespace. Any other namespace can make its Services look like
   * the proxy's, and must not be able to take this Gslb past a limit.
   */
  spendOnService(serviceKey: string, cost: number): void {
    if (this.#isOwn(serviceKey)) this.cost.spend(cost, "combinations of addresses, Services and ports");
  }

  /** The sorted keys of the objects whose labels match, in one namespace or in all. */
  selectKeys(kind: ObjectKind, selector: LabelSelector, namespace?: string): readonly string[] {
    this.#kinds.add(kindName(kind));
    const selection = { kind, selector, namespace };
    this.#selections.push(selection);
    return this.#source.matching(selection);
  }

  /** Like `selectKeys`, and decodes the objects. */
  select<T extends KubeObject>(
    kind: ObjectKind<T>,
    selector: LabelSelector,
    namespace?: string,
  ): readonly T[] {
    return this.selectKeys(kind, selector, namespace).map((key) => {
      const object = this.#source.get(kind, key)!;
      this.#spendOnObject(object);
      return object;
    });
  }

  #isOwn(key: string): boolean {
    return key.startsWith(`${this.#namespace}/`);
  }

  /** Nodes are free, because no tenant controls their number. */
  #spendOnObject(object: KubeObject | undefined): void {
    if (object?.kind !== "Node") this.cost.spendOnObject(object);
  }
}

function portCount(slices: readonly SliceSummary[]): number {
  return memoizeOnList(slices, ["port count"], () =>
    slices.reduce((sum, { ports }) => sum + 1 + ports.length, 0),
  );
}
