/*
 * A snapshot lists the objects that the cache budget omits among those of their informer, as `{"omitted": …}`.
 * Every Kubernetes object has `metadata`, so the two cannot be confused.
 */

import type { ObservedInformer } from "@meridian/controller";
import type { CacheBudget, SavedOmission } from "../cache/budget/cache-budget.ts";

export type Omissions = Pick<CacheBudget, "omissionsToSave" | "restoreOmission">;

export function* withOmissions(
  informer: ObservedInformer,
  omissions: Omissions | undefined,
): Generator<Uint8Array> {
  // Read together with the objects, because the iteration may be paused.
  const saved = omissions?.omissionsToSave(informer) ?? [];
  yield* informer.encoded();
  for (const omitted of saved) yield Buffer.from(JSON.stringify({ omitted }));
}

export function* withoutOmissions(
  entries: Iterable<unknown>,
  onOmission: (saved: SavedOmission) => void,
): Generator<unknown> {
  for (const entry of entries as Iterable<object>)
    if ("metadata" in entry) yield entry;
    else onOmission((entry as { readonly omitted: SavedOmission }).omitted);
}
