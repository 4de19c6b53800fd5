import {
  isConflict,
  isNotFound,
  metadataOf,
  type KubeObject,
  type ObjectLike,
  type ResourceType,
} from "@meridian/kube";
import { absentIfNotFound } from "../client/absent-if-not-found.ts";
import { refOf } from "../client/resource-path.ts";
import { isFullyDecoded } from "../client/unknown-fields.ts";
import type { KubeClient } from "../client/kube-client.ts";
import { WriteCache, writeKey } from "./write-cache.ts";

/** An object with a status. */
export type WithStatus = KubeObject & { readonly status?: unknown };

/** Options for `writeStatus`. */
export interface WriteStatusOptions<T extends ObjectLike & { readonly status?: unknown }> {
  /** The object, which may come from a lister. */
  readonly object: T;
  /** Returns the desired status without modifying the object. Called again after a conflict. */
  readonly status: (object: T) => T["status"];
  readonly signal?: AbortSignal;
}

/** The outcome of `writeStatus` and the resulting object. `gone` means that it was deleted or recreated. */
export type WriteStatusResult<T> =
  | { readonly outcome: "updated" | "unchanged"; readonly object: T }
  | { readonly outcome: "gone"; readonly object: undefined };

/** Attempts before a conflict is thrown to the caller. */
const attemptsMax = 5;

/**
 * Updates an object's status subresource, and skips the write if nothing would change. After a conflict, it rereads the
 * object and retries.
 */
export async function writeStatus<T extends ObjectLike & { readonly status?: unknown }>(
  client: Pick<KubeClient, "get" | "updateStatus">,
  type: ResourceType,
  options: WriteStatusOptions<T>,
): Promise<WriteStatusResult<T>> {
  const { object, status, signal } = options;
  const { uid } = metadataOf(object);
  const ref = refOf(metadataOf(object));
  const key = writeKey(type, metadataOf(object), "status");
  const writes = WriteCache.of(client);
  const newest = async (): Promise<T | undefined> => {
    const read = await absentIfNotFound(client.get<T>(type, ref, { signal }));
    return read?.metadata?.uid === uid ? read : undefined;
  };
  // Reread a cached object that has unknown fields, because an update would delete them.
  let current = isFullyDecoded(object) ? object : await newest();
  for (let attempt = 1; current !== undefined; attempt++) {
    const wanted = status(current);
    if (writes.isSettled(key, { wanted, current: current.status }))
      return { outcome: "unchanged", object: current };
    try {
      const written = await client.updateStatus<T>(type, { ...current, status: wanted }, { signal });
      writes.keep(key, { wanted: status(written), stored: written.status });
      return { outcome: "updated", object: written };
    } catch (error) {
      if (isNotFound(error)) return gone;
      if (!isConflict(error) || attempt >= attemptsMax) throw error;
    }
    current = await newest();
  }
  return gone;
}

const gone = { outcome: "gone", object: undefined } as const;
