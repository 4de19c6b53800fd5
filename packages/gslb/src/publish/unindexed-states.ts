import type { LatestNames } from "./latest-names.ts";
import { commonNames, type ObjectChange } from "./object-change.ts";
import type { RecordIndex } from "./record-index.ts";

interface Sources {
  readonly index: Pick<RecordIndex, "claimsAt">;
  readonly names: Pick<LatestNames, "of">;
}

/** The objects that have changed but are not indexed yet, at the end of one batch. Hosts may be moving to or from them. */
export class UnindexedStates {
  readonly #sources: Sources;
  readonly #counts = new Map<string, number>();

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
        if (!change.isOfGslb || change.removes(name) || !this.#sources.names.of(key).has(name))
          owners.add(key);
      }
    return [...owners];
  }

  /** The objects that are about to add a name that this change removes. That can be its own object, if the name returns. */
  nextOwners(change: ObjectChange): readonly string[] {
    if (this.#counts.size === 0 || change.isFailover) return [];
    if (![...change.names].some((name) => change.removes(name))) return [];
    return [...this.#counts.keys()].filter((key) => this.#takesNameOf(change, key));
  }

  #takesNameOf(change: ObjectChange, key: string): boolean {
    const { names, index } = this.#sources;
    for (const name of commonNames(change.names, names.of(key)))
      if (change.removes(name) && index.claimsAt(name).every((claim) => claim.key !== key)) return true;
    return false;
  }
}
