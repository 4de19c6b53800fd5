import type { ClusterCache } from "../cache/cluster-cache.ts";
import type { GslbController } from "./gslb-controller.ts";

/**
 * Registers the host claims of every Gslb, repeating until all informers that their references need have synced. Until
 * then a reference may be pending, and resolving it may start an informer for another kind.
 */
export async function registerInitialClaims(
  cache: Pick<ClusterCache, "gslbs" | "optional">,
  gslbs: Pick<GslbController, "register">,
): Promise<void> {
  // Wait for the legacy Gslb informer first.
  await cache.optional.settled();
  for (;;) {
    const { kindCount } = cache.optional;
    for (const gslb of cache.gslbs.lister.list()) gslbs.register(gslb);
    await cache.optional.settled();
    if (cache.optional.kindCount === kindCount) return;
  }
}
