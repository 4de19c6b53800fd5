import type { Logger } from "@meridian/runtime";
import { usableBytesOf } from "../config/budget-config.ts";
import { ObserverBudget } from "../outside/observer-budget.ts";
import type { OutsideChecksOptions } from "../outside/outside-checks.ts";
import type { PeerMemory } from "../peers/peer-memory.ts";

/** Parts of the usable memory. Probes get what the clusters' zones leave, because relaying matters more. */
const shares = { zonesAndProbes: 3 / 4, probesMin: 1 / 16, reports: 1 / 16 };

/** The limits of a witness's checks from outside. */
export function witnessBudgets(
  log: Logger,
  { self, memoryBytes, zones }: { self: string; memoryBytes: number; zones: Pick<PeerMemory, "subLimits"> },
): OutsideChecksOptions["budgets"] {
  const usableBytes = usableBytesOf(memoryBytes);
  const common = {
    self,
    isWitness: true,
    onRefused: (_zone: string, problem: string) =>
      log.warn("checks from outside exceed the memory budget", { problem }),
  };
  const probeBytes = (): number =>
    Math.max(
      shares.probesMin * usableBytes,
      shares.zonesAndProbes * usableBytes - zones.subLimits()[0]!.usedBytes,
    );
  return {
    "outside-probes": new ObserverBudget({ ...common, limit: "outside-probes", limitBytes: probeBytes }),
    "outside-reports": new ObserverBudget({
      ...common,
      limit: "outside-reports",
      limitBytes: () => shares.reports * usableBytes,
    }),
  };
}
