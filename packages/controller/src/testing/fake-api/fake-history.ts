import { objectKey, type KubeObject, type ResourceType } from "@meridian/kube";
import { resourceName } from "../../client/request-subject.ts";

/** One write to the fake API server. */
export interface RecordedWrite {
  readonly version: number;
  readonly type: ResourceType;
  /** `namespace/name`, or `name`. */
  readonly key: string;
  /** The new state, or `undefined` for a delete. */
  readonly object: KubeObject | undefined;
  /** The previous state, or `undefined` for a create. */
  readonly before: KubeObject | undefined;
}

/** The fake API server's objects and their complete history. */
export class FakeHistory {
  #changes: RecordedWrite[] = [];
  readonly #now = new Map<string, Map<string, KubeObject>>();
  readonly #observers = new Set<(change: RecordedWrite) => void>();
  #version: number;
  #compactedAt = 0;

  constructor(firstVersion: number) {
    this.#version = firstVersion;
  }

  /** The version of the newest write. */
  get version(): number {
    return this.#version;
  }

  /** Watches and continue tokens from before this version have expired. */
  get compactedAt(): number {
    return this.#compactedAt;
  }

  compact(version: number): void {
    this.#compactedAt = Math.max(this.#compactedAt, version);
  }

  /** Discards all changes after a version, like a restore from backup. Later versions are then reused. */
  restore(version: number): void {
    const types = new Map(this.#changes.map(({ type }) => [resourceName(type), type]));
    for (const [collection, type] of types) this.#now.set(collection, new Map(this.stateAt(type, version)));
    this.#changes = this.#changes.filter((change) => change.version <= version);
    this.#version = version;
    this.#compactedAt = Math.min(this.#compactedAt, version);
  }

  /** Advances the version without changing any object. */
  tick(): void {
    this.#version++;
  }

  /** Stores an object at the next version, notifies observers, and returns the stored object. */
  put<T extends KubeObject>(type: ResourceType, object: T): T {
    const stored = withVersion(object, this.#version + 1);
    this.#commit(type, objectKey(object.metadata), stored);
    return stored;
  }

  remove(type: ResourceType, key: string): void {
    if (this.get(type, key) !== undefined) this.#commit(type, key, undefined);
  }

  get(type: ResourceType, key: string): KubeObject | undefined {
    return this.#now.get(resourceName(type))?.get(key);
  }

  /** The collection at a version, sorted by key. Works for compacted versions too. */
  stateAt(type: ResourceType, version: number): ReadonlyMap<string, KubeObject> {
    const collection = resourceName(type);
    const state =
      version >= this.#version ? new Map(this.#now.get(collection)) : new Map<string, KubeObject>();
    if (version < this.#version) {
      for (const change of this.#changes) {
        if (change.version > version) break;
        if (resourceName(change.type) !== collection) continue;
        if (change.object === undefined) state.delete(change.key);
        else state.set(change.key, change.object);
      }
    }
    return new Map([...state].sort(([a], [b]) => (a < b ? -1 : 1)));
  }

  /** The changes of a collection after a version, in order. */
  changesAfter(type: ResourceType, version: number): readonly RecordedWrite[] {
    const collection = resourceName(type);
    const found: RecordedWrite[] = [];
    for (let at = this.#changes.length - 1; at >= 0; at--) {
      const change = this.#changes[at] as RecordedWrite;
      if (change.version <= version) break;
      if (resourceName(change.type) === collection) found.push(change);
    }
    return found.reverse();
  }

  /** Calls `observer` synchronously for each change. Returns a function that unsubscribes it. */
  observe(observer: (change: RecordedWrite) => void): () => void {
    this.#observers.add(observer);
    return () => void this.#observers.delete(observer);
  }

  #commit(type: ResourceType, key: string, object: KubeObject | undefined): void {
    const collection = resourceName(type);
    let objects = this.#now.get(collection);
    if (objects === undefined) this.#now.set(collection, (objects = new Map()));
    const before = objects.get(key);
    if (object === undefined) objects.delete(key);
    else objects.set(key, object);
    const change = { version: ++this.#version, type, key, object, before };
    this.#changes.push(change);
    for (const observer of this.#observers) observer(change);
  }
}

/** Compares group and plural only, since all API versions of a resource share the same objects. */
export function isSameCollection(one: ResourceType, other: ResourceType): boolean {
  return resourceName(one) === resourceName(other);
}

export function withVersion<T extends KubeObject>(object: T, version: number): T {
  return { ...object, metadata: { ...object.metadata, resourceVersion: String(version) } };
}
