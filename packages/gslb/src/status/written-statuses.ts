import { deepEqual, type KubeObject } from "@meridian/kube";

/** A status as it was sent and as the API server stored it. They differ if an older CRD prunes fields. */
interface PrunedStatus<S> {
  readonly uid: string | undefined;
  readonly desired: S;
  readonly stored: S | undefined;
}

/**
 * Remembers the last status written to each object. k8gb's CRD prunes conditions, which would otherwise look new in
 * every reconcile and get a new event and transition time.
 */
export class WrittenStatuses<S> {
  readonly #pruned = new Map<string, PrunedStatus<S>>();

  /** The full status last written if the object still has its pruned form, and otherwise the object's. */
  of(key: string, { metadata, status }: KubeObject & { readonly status?: S }): S | undefined {
    const pruned = this.#pruned.get(key);
    const isCurrent = pruned !== undefined && pruned.uid === metadata.uid && deepEqual(pruned.stored, status);
    return isCurrent ? pruned.desired : status;
  }

  /** Records a status write, given the object that the API server returned. */
  set(key: string, desired: S, { metadata, status }: KubeObject & { readonly status?: S }): void {
    // A status that was stored whole is in the informer cache already.
    if (deepEqual(desired, status)) this.#pruned.delete(key);
    else this.#pruned.set(key, { uid: metadata.uid, desired, stored: status });
  }

  forget(key: string): void {
    this.#pruned.delete(key);
  }
}
