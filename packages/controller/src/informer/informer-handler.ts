import type { KubeObject } from "@meridian/kube";

/** An event with only the object's key, which avoids decoding the object. */
export interface KeyChange {
  readonly key: string;
  readonly event: "add" | "update" | "delete";
  /** The object is from this handler's initial sync. */
  readonly initial: boolean;
  /** This is a periodic resync; the object has not changed. */
  readonly resync: boolean;
  /** The delete event was not observed; the deletion was inferred, for example from a relist. */
  readonly missed: boolean;
}

/** The objects are decoded when they are read, which is possible only during the call. */
export interface MergedChange<T> {
  readonly key: string;
  /** `undefined` for an add. */
  readonly old: T | undefined;
  /** `undefined` for a delete. */
  readonly object: T | undefined;
}

/**
 * Receives an informer's events, like client-go's `ResourceEventHandler`.
 *
 * Calls other than `onMerge` are sequential, and a returned promise is awaited. The cache is always at least as new as the event. If the
 * handler falls behind, changes to an object are merged. A call that throws or rejects is logged and retried with
 * backoff, merged with any newer changes, without blocking other objects.
 */
export interface InformerHandler<T = KubeObject> {
  /** `initial` is true for objects from this handler's initial sync. */
  onAdd?(object: T, about: { readonly initial: boolean }): void | Promise<void>;
  /** `resync` is true for a periodic resync, in which the object has not changed. */
  onUpdate?(old: T, object: T, about: { readonly resync: boolean }): void | Promise<void>;
  /** `missed` is true if the delete event was not observed, so `object` is the last known state. */
  onDelete?(object: T, about: { readonly missed: boolean }): void | Promise<void>;
  /** Called for every event, before `onAdd`, `onUpdate` or `onDelete`. */
  onKey?(change: KeyChange): void | Promise<void>;
  /**
   * Called at once for a change that is merged into an undelivered event, even while another call runs. It is not retried.
   * The other methods never get the replaced state, although a reconcile may have read it from the cache.
   */
  onMerge?(change: MergedChange<T>): void;
}

/** The handle that `Informer.addHandler` returns. */
export interface HandlerRegistration {
  /** True once all initial objects have been delivered to this handler. */
  readonly hasSynced: boolean;
  /** Resolves when `hasSynced` becomes true; stays pending if it never does. */
  readonly synced: Promise<void>;
  /** The number of objects with undelivered events, including those waiting for a retry. */
  readonly pending: number;
  /** Removes the handler. No call starts afterwards. */
  remove(): void;
}

/** Accepts keys to process. Higher priorities go first, and the default is 0. */
export interface KeyQueue {
  enqueue(key: string, options?: { readonly priority?: number }): void;
}

/** Initial and resync events have low priority, so that they do not delay real changes. */
const lowPriority: number = -100;

/**
 * Returns a handler that enqueues keys for each add, update and delete. `keysOf` is applied to both the old and the new
 * state, so that a previous owner is reconciled too. Without `keysOf`, it enqueues the object's own key and decodes
 * nothing. Initial and resync events get priority -100.
 */
export function enqueueKeys<T>(
  queue: KeyQueue,
  keysOf?: (object: T) => Iterable<string>,
): InformerHandler<T> {
  if (keysOf === undefined) {
    return {
      onKey: ({ key, initial, resync }) => queue.enqueue(key, priorityOptions(initial || resync)),
      // For an add and a delete that cancel each other.
      onMerge: ({ key }) => queue.enqueue(key),
    };
  }
  const enqueue = (objects: readonly T[], isUnchanged: boolean): void => {
    for (const key of new Set(objects.flatMap((object) => [...keysOf(object)])))
      queue.enqueue(key, priorityOptions(isUnchanged));
  };
  return {
    onAdd: (object, { initial }) => enqueue([object], initial),
    onUpdate: (old, object, { resync }) => enqueue([old, object], resync),
    onDelete: (object) => enqueue([object], false),
    onMerge: ({ old, object }) =>
      enqueue(
        [old, object].filter((each) => each !== undefined),
        false,
      ),
  };
}

function priorityOptions(isUnchanged: boolean): { readonly priority?: number } {
  return isUnchanged ? { priority: lowPriority } : {};
}
