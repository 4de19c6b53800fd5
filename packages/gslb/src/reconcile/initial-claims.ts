import { objectKey } from "@meridian/kube";
import type { Logger } from "@meridian/runtime";
import { byAge } from "../budget/allocate.ts";
import { identityOf } from "../budget/gslb-admission.ts";
import type { ClusterCache } from "../cache/cluster-cache.ts";
import type { Gslb } from "../resources/gslb.ts";
import type { GslbController } from "./gslb-controller.ts";

/**
 * Registers the host claims of every Gslb, repeating until all informers that their references need have synced. Until
 * then a reference may be pending, and resolving it may start an informer for another kind.
 */
export async function registerInitialClaims(
  cache: Pick<ClusterCache, "gslbs" | "optional">,
  gslbs: Pick<GslbController, "reserve" | "register">,
  log: Logger,
): Promise<void> {
  // An internal error in one Gslb must not keep the operator from starting. Its reconcile tries again.
  const guarded = (step: keyof typeof gslbs, gslb: Gslb): void => {
    try {
      gslbs[step](gslb);
    } catch (error) {
      log.error("failed to register a Gslb at startup", { gslb: objectKey(gslb.metadata), error });
    }
  };
  // Wait for the legacy Gslb informer first.
  await cache.optional.settled();
  for (let isFirst = true; ; isFirst = false) {
    const { kindCount } = cache.optional;
    // In the budget's order, so that a Gslb is not admitted and then displaced by an older one.
    const all = cache.gslbs.lister.list().map((gslb) => ({ gslb, identity: identityOf(gslb) }));
    all.sort((a, b) => byAge(a.identity, b.identity));
    if (isFirst) for (const { gslb } of all) guarded("reserve", gslb);
    for (const { gslb } of all) guarded("register", gslb);
    await cache.optional.settled();
    if (cache.optional.kindCount === kindCount) return;
  }
}
