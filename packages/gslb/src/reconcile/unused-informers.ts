import type { Clock } from "@meridian/runtime";
import type { ClusterCache } from "../cache/cluster-cache.ts";
import { kindName } from "../resources/object-kind.ts";
import { legacyGslbs } from "../resources/legacy-gslb.ts";
import type { ReferenceIndex } from "./reference-index.ts";

const intervalMs = 30_000;

/**
 * Stops the informers that no Gslb needs any more. Their objects count against the cache budget, so a replica that has
 * restarted since would ignore other objects than this one.
 */
export async function stopUnusedInformers(
  {
    clock,
    cache,
    index,
  }: { readonly clock: Pick<Clock, "sleep">; readonly cache: ClusterCache; readonly index: ReferenceIndex },
  signal: AbortSignal,
): Promise<void> {
  while (true) {
    await clock.sleep(intervalMs, signal);
    const { budget, gslbs, optional } = cache;
    // A Gslb may read less only because objects are ignored. With more room, it would start the informer again.
    const affected = new Set(
      budget?.isOverflowing === true
        ? [...gslbs.lister.keys(), ...budget.ignoredGslbs().map(({ key }) => key)]
        : [],
    );
    index.forgetFormerKinds((key) => affected.has(key));
    optional.stopUnused(new Set([kindName(legacyGslbs), ...index.kinds()]));
  }
}
