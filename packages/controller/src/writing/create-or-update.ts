import {
  controllerOf,
  deepEqual,
  isAlreadyExists,
  isConflict,
  isNotFound,
  metadataOf,
  type KubeObject,
  type ObjectLike,
  type ObjectMeta,
  type ResourceType,
} from "@meridian/kube";
import { absentIfNotFound } from "../client/absent-if-not-found.ts";
import { refOf } from "../client/resource-path.ts";
import { isFullyDecoded } from "../client/unknown-fields.ts";
import type { KubeClient } from "../client/kube-client.ts";
import { throwIfControlledByAnother, withOwners } from "./controller-reference.ts";
import { WriteCache, contentOf, writeKey } from "./write-cache.ts";

/** Options for `createOrUpdate`. */
export interface CreateOrUpdateOptions<T extends ObjectLike = KubeObject> {
  /** The object to create if it does not exist. Its name and namespace identify the object. */
  readonly desired: T;
  /** Returns the desired object without modifying `current`. Default: `withDesired(current, desired)`. */
  readonly mutate?: (current: T) => T;
  /**
   * The cached object, typically from a lister. If it is up to date, no request is sent. An explicit `undefined`
   * creates the object without reading it first. If the option is omitted, the object is read from the server.
   */
  readonly current?: T | undefined;
  readonly signal?: AbortSignal;
}

/** The outcome of `createOrUpdate` and the resulting object. */
export interface CreateOrUpdateResult<T extends ObjectLike = KubeObject> {
  readonly outcome: "created" | "updated" | "unchanged";
  readonly object: T;
}

/** Attempts before a conflict is thrown to the caller. */
const attemptsMax = 5;

/**
 * Creates or updates an object, and skips the write if nothing would change. The client remembers how the server
 * defaulted or pruned its last 4,096 writes, so those differences do not cause repeated updates. A new process, or an
 * evicted entry, costs one redundant write. After a conflict, or a concurrent create or delete, it starts again from
 * the latest state, for up to five attempts. It does not write the status: see `writeStatus`.
 *
 * If `desired` has a controller reference, an object with a different controller is not written, unless `mutate`
 * replaces that reference. An unowned object is adopted, and a reference to an earlier owner of the same name is
 * replaced.
 *
 * @throws ControllerError `AlreadyOwned`; ApiError if the server rejects the request
 */
export async function createOrUpdate<T extends ObjectLike = KubeObject>(
  client: Pick<KubeClient, "get" | "create" | "update">,
  type: ResourceType<T>,
  options: CreateOrUpdateOptions<NoInfer<T>>,
): Promise<CreateOrUpdateResult<T>> {
  const { desired, signal } = options;
  const mutate = options.mutate ?? ((current: T): T => withDesired(current, desired));
  const ref = refOf(metadataOf(desired));

  const controller = controllerOf(desired);
  const key = writeKey(type, metadataOf(desired), "content");
  const writes = WriteCache.of(client);
  const write = async (wanted: T | undefined): Promise<CreateOrUpdateResult<T>> => {
    const object =
      wanted === undefined
        ? await client.create<T>(type, desired, { signal })
        : await client.update<T>(type, wanted, { signal });
    writes.keep(key, { wanted: contentOf(mutate(object)), stored: contentOf(object) });
    return { outcome: wanted === undefined ? "created" : "updated", object };
  };

  // Reread a cached object that has unknown fields, because an update would delete them.
  let known = isFullyDecoded(options.current) ? options.current : undefined;
  let isMissed = "current" in options && options.current === undefined;
  for (let attempt = 1; ; attempt++) {
    const current =
      isMissed || known !== undefined ? known : await absentIfNotFound(client.get<T>(type, ref, { signal }));
    known = undefined;
    isMissed = false;
    const wanted = current === undefined ? undefined : mutate(current);
    if (current !== undefined && wanted !== undefined) {
      if (controller !== undefined) throwIfControlledByAnother(wanted, controller);
      const isSettled = writes.isSettled(key, { wanted: contentOf(wanted), current: contentOf(current) });
      if (isSettled && deepEqual(statusOf(wanted), statusOf(current)))
        return { outcome: "unchanged", object: current };
    }
    try {
      return await write(wanted);
    } catch (error) {
      const overtaken =
        wanted === undefined ? isAlreadyExists(error) : isConflict(error) || isNotFound(error);
      if (!overtaken || attempt >= attemptsMax) throw error;
    }
  }
}

/**
 * Merges `desired` into `current`. Labels, annotations, finalizers and owner references are added to the existing ones,
 * and other top-level fields are replaced. The status and the remaining metadata are kept.
 */
export function withDesired<T extends ObjectLike = KubeObject>(current: T, desired: T): T {
  const {
    metadata: _metadata,
    apiVersion: _apiVersion,
    kind: _kind,
    status: _status,
    ...fields
  } = desired as T & {
    readonly status?: unknown;
  };
  return { ...current, ...fields, metadata: withDesiredMetadata(metadataOf(current), metadataOf(desired)) };
}

function withDesiredMetadata(current: ObjectMeta, desired: ObjectMeta): ObjectMeta {
  const owners = desired.ownerReferences;
  return {
    ...current,
    ...(desired.labels === undefined ? {} : { labels: { ...current.labels, ...desired.labels } }),
    ...(desired.annotations === undefined
      ? {}
      : { annotations: { ...current.annotations, ...desired.annotations } }),
    ...(desired.finalizers === undefined
      ? {}
      : { finalizers: [...new Set([...(current.finalizers ?? []), ...desired.finalizers])] }),
    ...(owners === undefined ? {} : { ownerReferences: withOwners(current.ownerReferences, owners) }),
  };
}

/** For types without a status subresource, a status that `mutate` changes is written with the rest. */
function statusOf(object: ObjectLike & { readonly status?: unknown }): unknown {
  return object.status;
}
