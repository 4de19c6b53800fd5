import { canonicalOwner } from "./canonical-text.ts";
import type { IndexedEndpoint } from "./indexed-endpoint.ts";

type Read = (key: string) => IndexedEndpoint | undefined;

/** Caches the names of objects that wait to be indexed, because reading a large one takes tens of milliseconds. */
export class LatestNames {
  readonly #read: Read;
  readonly #byKey = new Map<string, ReadonlySet<string>>();

  constructor(read: Read) {
    this.#read = read;
  }

  of(key: string): ReadonlySet<string> {
    return this.#byKey.get(key) ?? this.set(key, this.#read(key));
  }

  set(key: string, found: IndexedEndpoint | undefined): ReadonlySet<string> {
    const names = new Set(found?.source.records.map(({ dnsName = "" }) => canonicalOwner(dnsName)));
    this.#byKey.set(key, names);
    return names;
  }

  /** Call it when an object changes or is indexed. */
  forget(key: string): void {
    this.#byKey.delete(key);
  }
}
