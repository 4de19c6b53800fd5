import { formatTime } from "@meridian/kube";
import type { OverBudgetObject } from "../src/resources/budget-reading.ts";
import { overBudgetKey } from "../src/state/fault-times.ts";
import type { ClusterFacts } from "./cluster-facts.ts";
import type { Problem } from "./fleet-model.ts";

/** The objects that exceed a cluster's memory budget. A refused Gslb or ZoneDelegation is left out, because its condition says the same. */
export function budgetProblems({ name, published }: ClusterFacts): readonly Problem[] {
  const { overBudget = [], overBudgetGslbs = 0 } = published ?? {};
  // Other ignored objects may serve no names, and neither may a legacy or deleted Gslb.
  const lacksNames = ({ kind, limit, hasStaticRecords = false }: OverBudgetObject): boolean =>
    limit === "cache"
      ? hasStaticRecords || (kind === "Gslb" && overBudgetGslbs > 0)
      : limit !== "map" && (kind === "Zone" || kind === "DNSEndpoint");
  return overBudget
    .filter(
      ({ kind, limit }) => !["Gslb", "ZoneDelegation"].includes(kind) || limit === "cache" || limit === "map",
    )
    .map((object) => {
      const { kind, limit, message } = object;
      const since = published?.since?.[overBudgetKey(object)];
      return {
        severity: lacksNames(object) ? "error" : "warning",
        reason: "OverBudget",
        cluster: name,
        message: `in ${name}, ${message}`,
        remedy:
          limit === "map"
            ? "Remove unused entries from that field."
            : `${shrinkAdvice(kind, limit)}, or raise the limits that the message names.`,
        ...(since !== undefined && { since: formatTime(since) }),
      };
    });
}

/** The problem of a host whose Gslb the cluster ignores. Peers report only that the cluster has no Gslb for it. */
export function ignoredGslbProblems(cluster: ClusterFacts, host: string): readonly Problem[] {
  const gslb = cluster.ignoredGslbOf(host);
  if (gslb === undefined) return [];
  return [
    {
      severity: "error",
      reason: "GslbIgnored",
      cluster: cluster.name,
      message: `in ${cluster.name}, ${ignoredGslbText(gslb)}`,
      remedy: `${shrinkAdvice("Gslb", "cache")}, or raise the limits that "meridian status" names.`,
    },
  ];
}

export function ignoredGslbText(gslb: string): string {
  return `Gslb ${gslb} lists this host, but is ignored because its namespace exceeds the memory budget`;
}

function shrinkAdvice(kind: string, limit: string): string {
  if (limit === "cache") return "Delete or shrink objects in that namespace";
  if (kind === "Addresses") return "Expose fewer addresses";
  if (kind === "Peer") return "Check fewer of the peers' addresses from outside";
  // A zone's hosts include those of refused local Gslbs, if a peer serves them.
  if (kind === "Zone") return "Remove hosts or static records from this cluster, or hosts from its peers";
  return "Remove names from the DNSEndpoint";
}
