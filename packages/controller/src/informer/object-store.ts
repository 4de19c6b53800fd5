import { ControllerError } from "../controller-error.ts";
import type { IndexFunction, Lister } from "./lister.ts";
import { ObjectIndex } from "./object-index.ts";
import type { DecodeMethod, RawObject } from "./raw-object.ts";

/** Called when an index function throws. The object is left out of that index. */
export type OnIndexError = (error: unknown, about: { readonly index: string; readonly key: string }) => void;

/** An index or a map of summaries. It changes in the same step as the objects. */
interface View<T> {
  readonly name: string;
  put(key: string, object: T): void;
  delete(key: string): void;
}

/** Objects by key, with their indexes, like client-go's `Indexer`. Readers never see a partly applied change. */
export class ObjectStore<T> implements Lister<T> {
  #objects = new Map<string, RawObject<T>>();
  /** The namespace index, built on first use. */
  #namespaces: ObjectIndex<string> | undefined;
  readonly #indexes = new Map<string, ObjectIndex<T>>();
  readonly #views: View<T>[] = [];
  readonly #onIndexError: OnIndexError;

  constructor(onIndexError: OnIndexError) {
    this.#onIndexError = onIndexError;
  }

  get size(): number {
    return this.#objects.size;
  }

  keys(): IterableIterator<string> {
    return this.#objects.keys();
  }

  has(key: string): boolean {
    return this.#objects.has(key);
  }

  entries(): IterableIterator<[string, RawObject<T>]> {
    return this.#objects.entries();
  }

  objects(): IterableIterator<RawObject<T>> {
    return this.#objects.values();
  }

  /** Gets an object without decoding it. */
  raw(key: string): RawObject<T> | undefined {
    return this.#objects.get(key);
  }

  get(key: string): T | undefined {
    return this.#objects.get(key)?.decode();
  }

  list(namespace?: string): readonly T[] {
    if (namespace === undefined) return Array.from(this.#objects.values(), (object) => object.decode());
    return this.#at(this.keysIn(namespace));
  }

  keysIn(namespace: string): ReadonlySet<string> {
    if (this.#namespaces === undefined) {
      this.#namespaces = new ObjectIndex(namespaceOf);
      for (const key of this.#objects.keys()) this.#namespaces.put(key, key);
    }
    return this.#namespaces.keys(namespace);
  }

  byIndex(name: string, value: string): readonly T[] {
    return this.#at(this.keysByIndex(name, value));
  }

  keysByIndex(name: string, value: string): ReadonlySet<string> {
    const index = this.#indexes.get(name);
    if (index !== undefined) return index.keys(value);
    const known = [...this.#indexes.keys()].join(", ");
    throw new ControllerError(
      "UnknownIndex",
      `index ${JSON.stringify(name)} not found; available: ${known || "none"}`,
    );
  }

  /** Adds an index over all objects, present and future. @throws ControllerError `IndexConflict` */
  addIndex(name: string, valuesOf: IndexFunction<T>): void {
    if (this.#indexes.has(name)) {
      throw new ControllerError(
        "IndexConflict",
        `index ${JSON.stringify(name)} already exists; choose another name`,
      );
    }
    const index = new ObjectIndex<T>(valuesOf);
    this.#indexes.set(name, index);
    this.#addView({ name, put: (key, object) => index.put(key, object), delete: (key) => index.delete(key) });
  }

  /** Keeps a value for each object, present and future, unless it is `undefined`. */
  addSummaries<S>(name: string, summaryOf: (object: T) => S | undefined): ReadonlyMap<string, S> {
    const summaries = new Map<string, S>();
    const put = (key: string, object: T): void => {
      const summary = summaryOf(object);
      if (summary === undefined) summaries.delete(key);
      else summaries.set(key, summary);
    };
    this.#addView({ name, put, delete: (key) => summaries.delete(key) });
    return summaries;
  }

  /** Fills an empty store, taking ownership of the map. */
  adopt(objects: Map<string, RawObject<T>>): void {
    this.#objects = objects;
    if (this.#namespaces !== undefined) for (const key of objects.keys()) this.#namespaces.put(key, key);
    if (this.#views.length > 0) this.#fill(this.#views);
  }

  put(key: string, object: RawObject<T>, read: DecodeMethod = "decodeOnce"): void {
    this.#objects.set(key, object);
    this.#namespaces?.put(key, key);
    this.#update(this.#views, key, () => object.decodeForEvent(read));
  }

  delete(key: string): void {
    this.#objects.delete(key);
    this.#namespaces?.delete(key);
    for (const view of this.#views) view.delete(key);
  }

  #addView(view: View<T>): void {
    this.#views.push(view);
    this.#fill([view]);
  }

  #fill(views: readonly View<T>[]): void {
    // A memoized object stays in memory until the current job ends, and here that would be all of them.
    for (const [key, object] of this.#objects)
      this.#update(views, key, () => object.decodeForEvent("decodeOnce"));
  }

  #update(views: readonly View<T>[], key: string, decode: () => T): void {
    let object: T | undefined;
    for (const view of views)
      try {
        view.put(key, (object ??= decode()));
      } catch (error) {
        // Do not leave the object indexed under its old values.
        view.delete(key);
        this.#onIndexError(error, { index: view.name, key });
      }
  }

  #at(keys: ReadonlySet<string>): readonly T[] {
    return Array.from(keys, (key) => (this.#objects.get(key) as RawObject<T>).decode());
  }
}

function namespaceOf(key: string): readonly string[] {
  const slash = key.indexOf("/");
  return [slash < 0 ? "" : key.slice(0, slash)];
}
