import { deepEqual, formatLabelSelector, matchesLabels, objectKey, type LabelSelector } from "@meridian/kube";
import type { ObjectPair } from "../cache/optional-informers.ts";
import type { ServiceRef } from "../decide/gslb-snapshot.ts";
import { exposedServiceKeys } from "../references/exposed-services.ts";
import {
  exposedServicesDependency,
  objectDependency,
  slicesDependency,
  type RecordedReads,
  type Selection,
  type SlicePart,
} from "../references/reference-source.ts";
import { kindName, serviceObjects, type ObjectKind } from "../resources/object-kind.ts";
import { groupBy } from "../text/group-by.ts";

/** The budget covers the entries for a Gslb's served Services and addresses, but even a refused Gslb can have read thousands of objects. */
const otherDependenciesMax = 64;

/** Each turns a dependency key into one for more objects: those of the kind in the namespace, and all of the kind. */
const widenings: readonly ((dependency: string) => string)[] = [
  (dependency) => dependency.split("/", 1)[0]!,
  (dependency) => dependency.split(" ", 1)[0]!,
];

interface SelectorUsers {
  readonly selector: LabelSelector;
  readonly keys: Set<string>;
}

interface Served {
  readonly services: readonly ServiceRef[];
  readonly addressCount: number;
}

interface Entry {
  readonly services: readonly string[];
  readonly objects: readonly string[];
  readonly kinds: readonly string[];
  readonly selections: readonly Selection[];
}

export interface ObjectChange extends ObjectPair {
  /** The fields that Gslbs read are unchanged. The labels may still differ. */
  readonly isSame: boolean;
}

/** Groups of Gslb keys, which may overlap. They are the index's own sets, so a lookup copies no keys. */
export type Readers = readonly ReadonlySet<string>[];

/** Maps objects to the Gslbs that looked them up, so that a change enqueues only those Gslbs. */
export class ReferenceIndex {
  readonly #entries = new Map<string, Entry>();
  readonly #byService = new Map<string, Set<string>>();
  readonly #byObject = new Map<string, Set<string>>();
  readonly #byKind = new Map<string, Set<string>>();
  /** The kinds in entries that were replaced or removed, by Gslb. */
  readonly #formerKinds = new Map<string, readonly string[]>();
  /** By kind and namespace (empty for all), then by selector text, since many Gslbs share a selector. */
  readonly #bySelection = new Map<string, Map<string, SelectorUsers>>();

  set(key: string, reads: RecordedReads, { services, addressCount }: Served): void {
    const serviceKeys = [...new Set(services.map(({ namespace, name }) => `${namespace}/${name}`))];
    const entry: Entry = {
      services: serviceKeys,
      objects: widened([...reads.objects], otherDependenciesMax + 2 * (serviceKeys.length + addressCount)),
      kinds: [...reads.kinds],
      selections: [...reads.selections],
    };
    if (deepEqual(entry, this.#entries.get(key))) return;
    this.remove(key);
    this.#entries.set(key, entry);
    for (const service of entry.services) add(this.#byService, service, key);
    for (const object of entry.objects) add(this.#byObject, object, key);
    for (const kind of entry.kinds) add(this.#byKind, kind, key);
    for (const { kind, namespace, selector } of entry.selections) {
      const scope = scopeOf(kind, namespace);
      const bySelector = this.#bySelection.get(scope) ?? new Map<string, SelectorUsers>();
      this.#bySelection.set(scope, bySelector);
      const text = formatLabelSelector(selector);
      const users = bySelector.get(text) ?? { selector, keys: new Set<string>() };
      bySelector.set(text, users);
      users.keys.add(key);
    }
  }

  /** Whether a change to anything in `reads` already enqueues the Gslb. */
  covers(key: string, reads: RecordedReads): boolean {
    const entry = this.#entries.get(key);
    const selectors = new Set(entry?.selections.map(({ selector }) => formatLabelSelector(selector)));
    const known = new Set(entry?.objects);
    return (
      [...reads.objects].every(
        (each) => known.has(each) || widenings.some((widen) => known.has(widen(each))),
      ) && reads.selections.every(({ selector }) => selectors.has(formatLabelSelector(selector)))
    );
  }

  remove(key: string): void {
    const entry = this.#entries.get(key);
    if (entry === undefined) return;
    this.#entries.delete(key);
    this.#formerKinds.set(key, [...new Set([...(this.#formerKinds.get(key) ?? []), ...entry.kinds])]);
    for (const service of entry.services) drop(this.#byService, service, key);
    for (const object of entry.objects) drop(this.#byObject, object, key);
    for (const kind of entry.kinds) drop(this.#byKind, kind, key);
    for (const { kind, namespace, selector } of entry.selections) {
      const scope = scopeOf(kind, namespace);
      const bySelector = this.#bySelection.get(scope);
      const users = bySelector?.get(formatLabelSelector(selector));
      users?.keys.delete(key);
      if (users?.keys.size === 0) bySelector?.delete(formatLabelSelector(selector));
      if (bySelector?.size === 0) this.#bySelection.delete(scope);
    }
  }

  /** The names of the kinds that Gslbs read, or have read since `forgetFormerKinds`. */
  kinds(): readonly string[] {
    return [...this.#byKind.keys(), ...[...this.#formerKinds.values()].flat()];
  }

  forgetFormerKinds(isKept: (key: string) => boolean): void {
    for (const key of this.#formerKinds.keys()) if (!isKept(key)) this.#formerKinds.delete(key);
  }

  /** Gslbs whose hosts are served by a Service. */
  ofService(serviceKey: string): ReadonlySet<string> {
    return this.#byService.get(serviceKey) ?? new Set();
  }

  /** Gslbs that read this part of a Service's EndpointSlices. */
  ofSlices(serviceKey: string, part: SlicePart): Readers {
    return this.#readersOf(slicesDependency(serviceKey, part));
  }

  /** Gslbs that read objects of a kind. They are enqueued when that kind's informer changes state. */
  ofKind(kind: ObjectKind): Iterable<string> {
    return this.#byKind.get(kindName(kind)) ?? [];
  }

  /** Gslbs that read the changed fields of an object, or whose selector has started or stopped matching it. */
  ofChange(kind: ObjectKind, { old, now, isSame }: ObjectChange): Readers {
    const object = now ?? old;
    if (object === undefined) return [];
    const groups = new Set<ReadonlySet<string>>();
    const { namespace = "" } = object.metadata;
    const reads = isSame ? [] : [objectDependency(kind, objectKey(object.metadata))];
    if (kind === serviceObjects) {
      // After a failed lookup, a Gslb depends on its last known Services without having read them.
      if (old === undefined || now === undefined) groups.add(this.ofService(objectKey(object.metadata)));
      const [before, after] = [old, now].map((service) =>
        service === undefined ? [] : exposedServiceKeys(service),
      );
      if (!isSame || !deepEqual(before, after))
        reads.push(...[...before!, ...after!].map(exposedServicesDependency));
    }
    for (const read of reads) for (const group of this.#readersOf(read)) groups.add(group);
    if (isSame && deepEqual(old?.metadata.labels, now?.metadata.labels)) return [...groups];
    for (const scope of [scopeOf(kind, namespace), scopeOf(kind, undefined)])
      for (const { selector, keys: users } of this.#bySelection.get(scope)?.values() ?? []) {
        const matchedBefore = old !== undefined && matchesLabels(selector, old.metadata.labels);
        const matchesNow = now !== undefined && matchesLabels(selector, now.metadata.labels);
        if (matchedBefore !== matchesNow || (matchesNow && !isSame)) groups.add(users);
      }
    return [...groups];
  }

  #readersOf(dependency: string): Readers {
    const all = [dependency, ...widenings.map((widen) => widen(dependency))];
    return all.flatMap((each) => this.#byObject.get(each) ?? []);
  }
}

/** Replaces the largest groups of dependencies with one entry each, until at most `max` are left. That only adds reconciles. */
function widened(dependencies: readonly string[], max: number): readonly string[] {
  let kept = dependencies;
  for (const widen of widenings) {
    let excess = kept.length - max;
    if (excess <= 0) break;
    const groups = groupBy(kept, widen).sort((a, b) => b.length - a.length);
    kept = groups.flatMap((group) => {
      if (excess <= 0 || group.length === 1) return group;
      excess -= group.length - 1;
      return widen(group[0]);
    });
  }
  return kept;
}

function scopeOf(kind: ObjectKind, namespace: string | undefined): string {
  return `${kindName(kind)} ${namespace ?? ""}`;
}

function add(map: Map<string, Set<string>>, value: string, key: string): void {
  const keys = map.get(value);
  if (keys === undefined) map.set(value, new Set([key]));
  else keys.add(key);
}

function drop(map: Map<string, Set<string>>, value: string, key: string): void {
  const keys = map.get(value);
  keys?.delete(key);
  if (keys?.size === 0) map.delete(value);
}
