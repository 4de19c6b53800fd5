import { deepEqual, type KubeObject, type ObjectLike } from "@meridian/kube";

/** Filters events before their keys are enqueued. An omitted method accepts all events of its type. */
export interface Predicate<T = KubeObject> {
  /** `initial` is true for objects from the initial sync. */
  onAdd?(object: T, about: { readonly initial: boolean }): boolean;
  /** `resync` is true for a periodic resync, in which the object has not changed. */
  onUpdate?(old: T, object: T, about: { readonly resync: boolean }): boolean;
  /** `missed` is true if the delete event was not observed, so `object` is the last known state. */
  onDelete?(object: T, about: { readonly missed: boolean }): boolean;
}

/**
 * Accepts updates that change `metadata.generation`, which excludes status and metadata changes. Accepts all updates
 * for types without a generation, such as ConfigMaps.
 */
export function generationChanged<T extends ObjectLike = KubeObject>(): Predicate<T> {
  return {
    onUpdate: ({ metadata: old }, { metadata }) =>
      metadata?.generation === undefined || metadata.generation !== old?.generation,
  };
}

/** Accepts updates that change labels. */
export function labelsChanged<T extends ObjectLike = KubeObject>(): Predicate<T> {
  return { onUpdate: (old, object) => !deepEqual(old.metadata?.labels, object.metadata?.labels) };
}

/** Accepts updates that change annotations. */
export function annotationsChanged<T extends ObjectLike = KubeObject>(): Predicate<T> {
  return { onUpdate: (old, object) => !deepEqual(old.metadata?.annotations, object.metadata?.annotations) };
}

/** Accepts updates that change the resource version, which excludes only resyncs. */
export function resourceVersionChanged<T extends ObjectLike = KubeObject>(): Predicate<T> {
  return { onUpdate: (old, object) => old.metadata?.resourceVersion !== object.metadata?.resourceVersion };
}

/** Accepts events that all the predicates accept. */
export function and<T>(...predicates: readonly Predicate<T>[]): Predicate<T> {
  return {
    onAdd: (object, about) => predicates.every((each) => each.onAdd?.(object, about) ?? true),
    onUpdate: (old, object, about) => predicates.every((each) => each.onUpdate?.(old, object, about) ?? true),
    onDelete: (object, about) => predicates.every((each) => each.onDelete?.(object, about) ?? true),
  };
}

/** Accepts events that any of the predicates accepts. */
export function or<T>(...predicates: readonly Predicate<T>[]): Predicate<T> {
  return {
    onAdd: (object, about) => predicates.some((each) => each.onAdd?.(object, about) ?? true),
    onUpdate: (old, object, about) => predicates.some((each) => each.onUpdate?.(old, object, about) ?? true),
    onDelete: (object, about) => predicates.some((each) => each.onDelete?.(object, about) ?? true),
  };
}

/** Inverts a predicate for all event types, so `not(generationChanged())` also rejects every add and delete. */
export function not<T>(predicate: Predicate<T>): Predicate<T> {
  return {
    onAdd: (object, about) => !(predicate.onAdd?.(object, about) ?? true),
    onUpdate: (old, object, about) => !(predicate.onUpdate?.(old, object, about) ?? true),
    onDelete: (object, about) => !(predicate.onDelete?.(object, about) ?? true),
  };
}
