import type { ClusterCache } from "../cache/cluster-cache.ts";
import type { GslbController } from "./gslb-controller.ts";

/**
 * Takes note of what every Gslb claims, once the copies of all kinds are there that their references lead to and through.
 * Until then a reference may be pending, and what it leads to may lead on to another kind.
 */
export async function registerInitialClaims(
  cache: Pick<ClusterCache, "gslbs" | "optional">,
  gslbs: Pick<GslbController, "register">,
): Promise<void> {
  // Whether there are legacy Gslbs.
  await cache.optional.settled();
  for (;;) {
    const { kindCount } = cache.optional;
    for (const gslb of cache.gslbs.lister.list()) gslbs.register(gslb);
    await cache.optional.settled();
    if (cache.optional.kindCount === kindCount) return;
  }
}
