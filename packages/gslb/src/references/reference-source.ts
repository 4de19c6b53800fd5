import {
  matchesLabels,
  objectKey,
  type EndpointSlice,
  type KubeObject,
  type LabelSelector,
  type Service,
} from "@meridian/kube";
import { ownAnnotations } from "../resources/gslb-annotations.ts";
import { kindName, type ObjectKind } from "../resources/object-kind.ts";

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
  /** The EndpointSlices of a Service, by its `namespace/name`. */
  slicesOf(serviceKey: string): readonly EndpointSlice[];
  /** The Services that have this key among their `exposedServiceKeys`. */
  exposedServices(indexKey: string): readonly Service[];
  /** The objects that the selector matches, and possibly others of that kind and namespace. */
  candidates<T extends KubeObject>(selection: Selection<T>): readonly T[];
  /** Why an object that exists is not cached, if it is not. */
  omission?(kind: Pick<ObjectKind, "group" | "plural">, key: string): string | undefined;
}

/** The dependency key for an object: `routes.example demo/app`. */
export function objectDependency(kind: ObjectKind, key: string): string {
  return `${kindName(kind)} ${key}`;
}

/** What a reader needs of EndpointSlices: the nodes of ready endpoints, or only whether there are any. */
export type SlicePart = "nodes" | "readiness";

export function slicesDependency(serviceKey: string, part: SlicePart): string {
  return `slices ${serviceKey} ${part}`;
}

export function exposedServicesDependency(indexKey: string): string {
  return `exposed ${indexKey}`;
}

/** A label selector query for a kind, in one namespace or in all. */
export interface Selection<T extends KubeObject = KubeObject> {
  readonly kind: ObjectKind<T>;
  readonly selector: LabelSelector;
  readonly namespace?: string | undefined;
}

/**
 * Reads from a source and records every lookup, whether or not it found anything. Only a change to a recorded
 * dependency can change the result.
 */
export class RecordedReads {
  readonly #source: ReferenceSource;
  readonly #objects = new Set<string>();
  readonly #selections: Selection[] = [];
  readonly #kinds = new Set<string>();
  #annotated: Map<string, KubeObject> | undefined;

  constructor(source: ReferenceSource) {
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

  /** The objects from `get` that have annotations for Meridian. */
  get annotated(): Iterable<KubeObject> {
    return this.#annotated?.values() ?? [];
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
    this.#kinds.add(kindName(kind));
    const dependency = objectDependency(kind, key);
    this.#objects.add(dependency);
    const object = this.#source.get(kind, key);
    if (object !== undefined && ownAnnotations(object) !== undefined)
      (this.#annotated ??= new Map()).set(dependency, object);
    return object;
  }

  /** Call it after `get`, which records the dependency. */
  omission(kind: ObjectKind, key: string): string | undefined {
    return this.#source.omission?.(kind, key);
  }

  slicesOf(serviceKey: string, part: SlicePart): readonly EndpointSlice[] {
    this.#objects.add(slicesDependency(serviceKey, part));
    return this.#source.slicesOf(serviceKey);
  }

  /** The exposed Services that have any of these index keys, sorted by name. */
  exposedServices(indexKeys: readonly string[]): readonly Service[] {
    const found = new Map<string, Service>();
    for (const indexKey of indexKeys) {
      this.#objects.add(exposedServicesDependency(indexKey));
      for (const service of this.#source.exposedServices(indexKey))
        found.set(objectKey(service.metadata), service);
    }
    return [...found.keys()].sort().map((key) => found.get(key)!);
  }

  /** Objects whose labels match, in the order of their keys, in one namespace or in all. */
  select<T extends KubeObject>(
    kind: ObjectKind<T>,
    selector: LabelSelector,
    namespace?: string,
  ): readonly T[] {
    this.#kinds.add(kindName(kind));
    const selection = { kind, selector, namespace };
    this.#selections.push(selection);
    return this.#source
      .candidates(selection)
      .filter((object) => matchesLabels(selector, object.metadata.labels))
      .toSorted((a, b) => (objectKey(a.metadata) < objectKey(b.metadata) ? -1 : 1));
  }
}
