import type { EventRecorder } from "@meridian/controller";
import type { Runtime } from "@meridian/runtime";
import type { ClusterCache } from "../cache/cluster-cache.ts";
import type { OperatorConfig } from "../config/operator-config.ts";
import { ObserverBudget } from "../outside/observer-budget.ts";
import { PeerMemory } from "../peers/peer-memory.ts";
import { AddressLimit } from "../resources/address-limit.ts";

/** The limits on data that arrives over DNS, and so cannot be refused in advance. The keys are their names in metrics. */
export type NetworkBudgets = Readonly<{
  "peer-zones": PeerMemory;
  "peer-addresses": AddressLimit;
  "name-addresses": AddressLimit;
  "outside-probes": ObserverBudget;
  "outside-reports": ObserverBudget;
}>;

interface Inputs {
  readonly config: Pick<OperatorConfig, "budget" | "geoTag">;
  readonly cache: Pick<ClusterCache, "budget" | "zoneDelegation">;
  readonly events: Pick<EventRecorder, "record">;
}

/** Checks from outside keep this part of the cache setting for probes, and again for reports, even at a full budget. */
const outsideShare = 3 / 8;

/** `undefined` if memory is not limited. */
export function createNetworkBudgets(
  runtime: Pick<Runtime, "clock" | "log">,
  { config: { budget, geoTag }, cache, events }: Inputs,
): NetworkBudgets | undefined {
  const cacheBudget = cache.budget;
  if (budget === undefined || cacheBudget === undefined) return undefined;
  const outside = {
    self: geoTag,
    limitBytes: () => Math.max(outsideShare * budget.cacheBytes, cacheBudget.limitBytes),
    onRefused(zone: string, problem: string): void {
      runtime.log.warn("checks from outside exceed the memory budget", { problem });
      const object = cache.zoneDelegation(zone);
      if (object !== undefined)
        events.record(object, { type: "Warning", reason: "OverBudget", message: problem });
    },
  };
  return {
    "peer-zones": new PeerMemory(budget.peerBytes),
    "peer-addresses": new AddressLimit(runtime, {
      source: "peers",
      cacheBytes: () => cacheBudget.limitBytes,
    }),
    // The current cache limit depends on the addresses that are served, so following it would make this one oscillate.
    "name-addresses": new AddressLimit(runtime, {
      source: "load balancer names",
      cacheBytes: () => budget.cacheBytes,
    }),
    "outside-probes": new ObserverBudget({ ...outside, limit: "outside-probes" }),
    "outside-reports": new ObserverBudget({ ...outside, limit: "outside-reports" }),
  };
}
