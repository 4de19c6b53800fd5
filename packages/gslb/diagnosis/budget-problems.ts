import type { ClusterFacts } from "./cluster-facts.ts";
import type { Problem } from "./fleet-model.ts";

/** The objects that exceed a cluster's memory budget. A refused Gslb is left out, because its condition says the same. */
export function budgetProblems({ name, published }: ClusterFacts): readonly Problem[] {
  return (published?.overBudget ?? [])
    .filter(({ kind, limit }) => kind !== "Gslb" || limit === "cache" || limit === "map")
    .map(({ kind, limit, message }) => ({
      // The peers answer a zone's refused hosts, so the answers are split.
      severity: kind === "Zone" ? "error" : "warning",
      reason: "OverBudget",
      cluster: name,
      message: `in ${name}, ${message}`,
      remedy:
        limit === "map"
          ? "Remove unused entries from that field."
          : `${shrinkAdvice(kind, limit)}, or raise the operator's memory limit or the setting in the message.`,
    }));
}

function shrinkAdvice(kind: string, limit: string): string {
  if (limit === "cache") return "Delete or shrink objects in that namespace";
  if (kind === "Addresses") return "Expose fewer addresses";
  if (kind === "Peer") return "Check fewer of the peers' addresses from outside";
  return kind === "Zone" ? "Remove hosts from the peers" : "Remove names from the DNSEndpoint";
}
