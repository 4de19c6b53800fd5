import { truncatedMapOf } from "@meridian/controller";
import { objectKey, badRequest, type KubeObject } from "@meridian/kube";
import { mapTruncationText } from "./budget-reading.ts";

/** The entries of each map that an informer caches. The weight labels of a full record set fit. */
export const mapEntriesMax = 5_000;

/** `undefined` if the cached object is complete. */
export function truncationOf(object: KubeObject | undefined): string | undefined {
  const path = truncatedMapOf(object);
  if (object === undefined || path === undefined) return undefined;
  return `${path} of ${object.kind} ${objectKey(object.metadata)} has over ${mapEntriesMax} ${mapTruncationText}; remove the unused ones`;
}

/**
 * Refuses a write that would lose the omitted entries. Reading the whole object first would delay other namespaces, so
 * that is done only for writes that DNS answers depend on.
 *
 * @throws StatusError, which callers report like any other rejected write
 */
export function throwIfTruncated(object: KubeObject | undefined): void {
  const truncation = truncationOf(object);
  if (truncation !== undefined) throw badRequest(truncation);
}

export function hasTruncatedMetadata(object: KubeObject | undefined): boolean {
  return truncatedMapOf(object)?.startsWith("metadata.") === true;
}
