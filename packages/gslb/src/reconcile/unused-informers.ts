import { findCondition } from "@meridian/kube";
import type { Clock } from "@meridian/runtime";
import type { ClusterCache } from "../cache/cluster-cache.ts";
import { kindName } from "../resources/object-kind.ts";
import { legacyGslbs } from "../resources/legacy-gslb.ts";
import type { GslbController } from "./gslb-controller.ts";

const intervalMs = 30_000;

interface Parts {
  readonly clock: Pick<Clock, "sleep">;
  readonly cache: Pick<ClusterCache, "budget" | "optional">;
  readonly gslbs: Pick<GslbController, "index" | "plans">;
}

/**
 * Stops the informers that no Gslb needs any more. Their objects count against the cache budget, so a replica that has
 * restarted since would ignore other objects than this one.
 */
export async function stopUnusedInformers(
  { clock, cache, gslbs }: Parts,
  signal: AbortSignal,
): Promise<void> {
  const { budget, optional } = cache;
  const isUnresolved = (key: string): boolean =>
    findCondition(gslbs.plans.get(key)?.plan.status.conditions, "ResolvedRefs")?.status === "False";
  while (true) {
    await clock.sleep(intervalMs, signal);
    const ignored = new Set(budget?.ignoredGslbs().map(({ key }) => key));
    // A Gslb may read less only because objects are ignored. With more room, it would start the informer again.
    gslbs.index.forgetFormerKinds(
      (key) => budget?.isOverflowing === true && (ignored.has(key) || isUnresolved(key)),
    );
    optional.stopUnused(new Set([kindName(legacyGslbs), ...gslbs.index.kinds()]));
  }
}
