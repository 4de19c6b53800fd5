import { rankOf } from "../policy/strategy-table.ts";
import type { Strategy } from "../policy/strategy-type.ts";
import type { GslbPlan } from "./plan-gslb.ts";
import type { Decision } from "./decision.ts";
import { preferredClusters } from "./strategy.ts";

/** Why the set of clusters in a host's answer changed. Used as a metric label, so the set of values is closed. */
export type ChangeCause =
  "failover" | "failback" | "drained" | "emptied" | "revived" | "joined" | "left" | "moved";

export interface ClusterChange {
  readonly host: string;
  /** Geo tags, sorted. */
  readonly from: readonly string[];
  readonly to: readonly string[];
  readonly cause: ChangeCause;
  readonly decision: Decision;
}

/** The most hosts of one plan that get a log line and an event. Each costs about as much as planning the host. */
export const reportedHostsMax = 100;

/** The hosts that are now answered from different clusters. New, undecided and held hosts are skipped. */
export function clusterChanges(
  before: GslbPlan | undefined,
  after: GslbPlan,
  limit: number = Infinity,
): readonly ClusterChange[] {
  const changes: ClusterChange[] = [];
  const previous = new Map(before?.hosts.map((host) => [host.host, host]));
  const strategy = after.policy.policy?.strategy;
  for (const { host, decision, held } of after.hosts) {
    if (changes.length >= limit) break;
    const old = previous.get(host);
    if (old?.decision === undefined || decision === undefined || old.held || held) continue;
    const from = preferredClusters(old.decision);
    const to = preferredClusters(decision);
    if (from.join() === to.join()) continue;
    const removed = decision.reasons.filter(({ geoTag }) => from.includes(geoTag) && !to.includes(geoTag));
    // A drain is planned, so it must not raise the failover alert.
    const losing =
      removed.length > 0
        ? removed
        : decision.reasons.filter(({ geoTag, share }) => share && from.includes(geoTag));
    const isDrain = to.length > 0 && losing.length > 0 && losing.every(({ rule }) => rule === "Drained");
    changes.push({ host, from, to, cause: isDrain ? "drained" : causeOf(from, to, strategy), decision });
  }
  return changes;
}

function causeOf(
  from: readonly string[],
  to: readonly string[],
  strategy: Strategy | undefined,
): ChangeCause {
  if (to.length === 0) return "emptied";
  if (from.length === 0) return "revived";
  const bestRank = (tags: readonly string[]): number =>
    Math.min(...tags.map((tag) => (strategy ? rankOf(strategy, tag) : 0)));
  const demotion = bestRank(to) - bestRank(from);
  if (demotion !== 0) return demotion > 0 ? "failover" : "failback";
  if (from.every((tag) => to.includes(tag))) return "joined";
  return to.every((tag) => from.includes(tag)) ? "left" : "moved";
}
