import {
  isConflict,
  isNotFound,
  metadataOf,
  type KubeObject,
  type ObjectLike,
  type ObjectMeta,
  type ResourceType,
} from "@meridian/kube";
import { absentIfNotFound } from "../client/absent-if-not-found.ts";
import type { KubeClient } from "../client/kube-client.ts";
import { refOf } from "../client/resource-path.ts";

/** Options for `ensureFinalizer` and `removeFinalizer`. */
export interface FinalizerOptions<T extends ObjectLike = KubeObject> {
  /** The object, which may come from a lister. */
  readonly object: T;
  /** A qualified name, for example `example.com/records`. */
  readonly finalizer: string;
  readonly signal?: AbortSignal;
}

/** Attempts before a conflict is thrown to the caller. */
const attemptsMax = 5;

/**
 * Adds a finalizer and returns the object, or `undefined` if it was deleted or recreated. Await this before creating
 * external resources that need cleanup. Writes nothing if the finalizer is present or the object is being deleted, when
 * new finalizers are forbidden.
 */
export function ensureFinalizer<T extends ObjectLike = KubeObject>(
  client: Pick<KubeClient, "get" | "patch">,
  type: ResourceType,
  options: FinalizerOptions<T>,
): Promise<T | undefined> {
  const { finalizer } = options;
  return changeFinalizers(client, type, {
    ...options,
    change: ({ finalizers = [], deletionTimestamp }) =>
      deletionTimestamp !== undefined || finalizers.includes(finalizer)
        ? undefined
        : [...finalizers, finalizer],
  });
}

/**
 * Removes a finalizer and returns the object, or `undefined` if it was deleted or recreated. Call this after cleaning
 * up external resources. Writes nothing if the finalizer is absent.
 */
export function removeFinalizer<T extends ObjectLike = KubeObject>(
  client: Pick<KubeClient, "get" | "patch">,
  type: ResourceType,
  options: FinalizerOptions<T>,
): Promise<T | undefined> {
  const { finalizer } = options;
  return changeFinalizers(client, type, {
    ...options,
    change: ({ finalizers = [] }) =>
      finalizers.includes(finalizer) ? finalizers.filter((each) => each !== finalizer) : undefined,
  });
}

/** Patches the finalizers with a resource version precondition, so that concurrent changes are not overwritten. */
async function changeFinalizers<T extends ObjectLike>(
  client: Pick<KubeClient, "get" | "patch">,
  type: ResourceType,
  options: FinalizerOptions<T> & {
    /** Returns the new list, or `undefined` for no change. */
    readonly change: (metadata: ObjectMeta) => readonly string[] | undefined;
  },
): Promise<T | undefined> {
  const { object, change, signal } = options;
  const { uid } = metadataOf(object);
  const ref = refOf(metadataOf(object));
  let current = object;
  for (let attempt = 1; ; attempt++) {
    const finalizers = change(metadataOf(current));
    if (finalizers === undefined) return current;
    const { resourceVersion } = metadataOf(current);
    try {
      const body = { metadata: { resourceVersion, finalizers } };
      return await client.patch<T>(type, ref, { type: "merge", body, signal });
    } catch (error) {
      if (isNotFound(error)) return undefined;
      if (!isConflict(error) || attempt >= attemptsMax) throw error;
    }
    const newest = await absentIfNotFound(client.get<T>(type, ref, { signal }));
    if (newest === undefined || metadataOf(newest).uid !== uid) return undefined;
    current = newest;
  }
}
