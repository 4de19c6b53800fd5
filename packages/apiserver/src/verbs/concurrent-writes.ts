import { isConflict, isNotFound } from "@meridian/kube";
import type { ApiContext } from "../context/api-context.ts";
import type { ServedResource } from "../resource/definition.ts";
import { updateObject, type UpdateStep } from "./update-object.ts";

/** Awaits an operation and ignores NotFound, for objects that may have been deleted concurrently. */
export async function ignoreNotFound(work: Promise<unknown>): Promise<void> {
  try {
    await work;
  } catch (error) {
    if (!isNotFound(error)) throw error;
  }
}

/** Ignores NotFound and Conflict, for controllers that reconcile again after a concurrent write. */
export function ignoreOutdated(error: unknown): void {
  if (!isNotFound(error) && !isConflict(error)) throw error;
}

/** Updates the object with this UID. Does nothing if it was deleted, or recreated under the same name. */
export function updateByUid(
  context: ApiContext,
  resource: ServedResource,
  { change, uid, ...step }: UpdateStep & { readonly uid: string | undefined },
): Promise<void> {
  const changeSame: UpdateStep["change"] = (current) =>
    current.metadata.uid === uid ? change(current) : current;
  return ignoreNotFound(updateObject(context, resource, { ...step, change: changeSame }));
}
