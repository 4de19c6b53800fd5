import { metadataOf, objectKey, type KubeObject, type ObjectLike } from "@meridian/kube";
import type { Informer } from "../informer/informer.ts";
import { enqueueKeys } from "../informer/informer-handler.ts";
import type { HandlerRegistration, InformerHandler, KeyQueue } from "../informer/informer-handler.ts";
import { ownerKeys, type OwnerOptions } from "./owner-keys.ts";
import type { Predicate } from "./predicate.ts";

/** Enqueues keys for an informer's events. Create one with `watchObjects`, `watchOwned` or `watchMapped`. */
export interface Source {
  /** The informer to watch. Several sources may share one. */
  readonly informer: SourceInformer;
  /** Starts enqueuing keys, beginning with the existing objects. */
  attach(queue: KeyQueue): HandlerRegistration;
  /** Looks up an object. Present only if the enqueued keys are those of the watched objects. */
  objectOf?(key: string): KubeObject | undefined;
}

/** The members of an informer that do not depend on its object type. */
export type SourceInformer = Pick<
  Informer,
  "type" | "run" | "synced" | "hasSynced" | "connected" | "lagMs" | "version" | "status"
>;

/** Options for a source. Without a `predicate`, every event enqueues keys. */
export interface SourceOptions<T> {
  readonly predicate?: Predicate<T>;
}

/** Enqueues the key of each changed object, like controller-runtime's `For`. */
export function watchObjects<T extends ObjectLike = KubeObject>(
  informer: Informer<T>,
  { predicate }: SourceOptions<T> = {},
): Source {
  return {
    informer,
    attach: (queue) =>
      informer.addHandler(
        predicate === undefined
          ? enqueueKeys(queue)
          : filtered(
              enqueueKeys<T>(queue, (object) => [objectKey(metadataOf(object))]),
              predicate,
            ),
      ),
    objectOf: (key) => informer.lister.get(key) as KubeObject | undefined,
  };
}

/** Enqueues the owner of each changed object, like controller-runtime's `Owns`. If the owner changes, enqueues both. */
export function watchOwned<T extends ObjectLike = KubeObject>(
  informer: Informer<T>,
  options: SourceOptions<T> & OwnerOptions,
): Source {
  return watchMapped(informer, { ...options, keysOf: (object) => ownerKeys(object, options) });
}

/** Enqueues the keys that `keysOf` returns for the old and new state, like `EnqueueRequestsFromMapFunc`. */
export function watchMapped<T extends ObjectLike = KubeObject>(
  informer: Informer<T>,
  { predicate, keysOf }: SourceOptions<T> & { readonly keysOf: (object: T) => Iterable<string> },
): Source {
  return {
    informer,
    attach: (queue) => {
      const handler = enqueueKeys(queue, keysOf);
      return informer.addHandler(predicate === undefined ? handler : filtered(handler, predicate));
    },
  };
}

function filtered<T extends ObjectLike>(
  handler: InformerHandler<T>,
  predicate: Predicate<T>,
): InformerHandler<T> {
  return {
    onAdd: (object, about) =>
      predicate.onAdd?.(object, about) === false ? undefined : handler.onAdd?.(object, about),
    onUpdate: (old, object, about) =>
      predicate.onUpdate?.(old, object, about) === false ? undefined : handler.onUpdate?.(old, object, about),
    onDelete: (object, about) =>
      predicate.onDelete?.(object, about) === false ? undefined : handler.onDelete?.(object, about),
    onMerge({ key, old, object }) {
      // A predicate never gets an add or a delete twice, or an update across two objects.
      if (old === undefined || object === undefined || old.metadata?.uid !== object.metadata?.uid) return;
      if (predicate.onUpdate?.(old, object, { resync: false }) !== false)
        handler.onMerge?.({ key, old, object });
    },
  };
}
