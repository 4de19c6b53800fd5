import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import { finish, type Steps } from "../tasks/steps.ts";
import { canonicalOwner } from "./canonical-text.ts";
import type { IndexedEndpoint } from "./indexed-endpoint.ts";

type Read = (key: string) => IndexedEndpoint | undefined;

/** Caches the names of objects that wait to be indexed, because reading a large one takes tens of milliseconds. */
export class LatestNames {
  readonly #read: Read;
  readonly #byKey = new Map<string, { names?: ReadonlySet<string> }>();

  constructor(read: Read) {
    this.#read = read;
  }

  of(key: string): ReadonlySet<string> {
    return this.#byKey.get(key)?.names ?? finish(this.collect(key, this.#read(key)?.source.records));
  }

  /** Caches the names of an object's current records, unless `forget` is called between the steps. */
  *collect(key: string, records: readonly DnsEndpointRecord[] = []): Steps<ReadonlySet<string>> {
    const entry: { names?: ReadonlySet<string> } = {};
    this.#byKey.set(key, entry);
    const names = new Set<string>();
    for (const { dnsName = "" } of records) {
      names.add(canonicalOwner(dnsName));
      yield;
    }
    return (entry.names = names);
  }

  /** Call it when an object changes or is indexed. */
  forget(key: string): void {
    this.#byKey.delete(key);
  }
}
