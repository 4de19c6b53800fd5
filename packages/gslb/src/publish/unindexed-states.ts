import { getOrInsert } from "@meridian/runtime/internal";
import { canonicalOwner } from "./canonical-text.ts";
import type { IndexedEndpoint } from "./indexed-endpoint.ts";
import type { ObjectChange } from "./object-change.ts";
import type { RecordIndex } from "./record-index.ts";

interface Sources {
  readonly index: Pick<RecordIndex, "claimsAt">;
  readonly read: (key: string) => IndexedEndpoint | undefined;
}

/** The objects that have changed but are not indexed yet, at the end of one batch. Hosts may be moving to or from them. */
export class UnindexedStates {
  readonly #sources: Sources;
  readonly #counts = new Map<string, number>();
  readonly #latestNames = new Map<string, ReadonlySet<string>>();

  /** @param keys has an object twice if it is being prepared and has changed again */
  constructor(keys: readonly string[], sources: Sources) {
    this.#sources = sources;
    for (const key of keys) this.#counts.set(key, this.countOf(key) + 1);
  }

  countOf(key: string): number {
    return this.#counts.get(key) ?? 0;
  }

  /** The objects that may be giving up a name of this change, because they still define it. */
  previousOwners(change: ObjectChange): readonly string[] {
    if (this.#counts.size === 0 || change.isFailover) return [];
    const owners = new Set<string>();
    for (const name of change.names)
      for (const { key, isPeerOnly } of this.#sources.index.claimsAt(name)) {
        if (key === change.key || !this.#counts.has(key) || owners.has(key) || !change.waitsAt(name))
          continue;
        // A Gslb's records hide those of a peer-only host, so it need not wait for their removal.
        if (isPeerOnly && change.isOfGslb && !change.removes(name)) continue;
        // Reading a large object takes time, which is spent only to let a Gslb add a host without waiting.
        if (!change.isOfGslb || change.removes(name) || !this.#namesOf(key).has(name)) owners.add(key);
      }
    return [...owners];
  }

  /** The objects that are about to add a name that this change removes. That can be its own object, if the name returns. */
  nextOwners(change: ObjectChange): readonly string[] {
    if (this.#counts.size === 0 || change.isFailover) return [];
    const removed = [...change.names].filter((name) => change.removes(name));
    return [...this.#counts.keys()].filter((key) => removed.some((name) => this.#isAdding(key, name)));
  }

  #isAdding(key: string, name: string): boolean {
    return (
      this.#namesOf(key).has(name) && this.#sources.index.claimsAt(name).every((claim) => claim.key !== key)
    );
  }

  #namesOf(key: string): ReadonlySet<string> {
    return getOrInsert(this.#latestNames, key, () => {
      const records = this.#sources.read(key)?.source.records;
      return new Set(records?.map(({ dnsName = "" }) => canonicalOwner(dnsName)));
    });
  }
}
