import { deepEqual } from "@meridian/kube";
import { rankOf } from "../policy/strategy-table.ts";
import type { Strategy } from "../policy/strategy-type.ts";
import { areSameLists, type Steps } from "../tasks/steps.ts";
import type { GslbPlan } from "./plan-gslb.ts";
import type { Decision } from "./decision.ts";
import type { HostPlan } from "./host-plan.ts";
import { answeredTargets, preferredClusters } from "./strategy.ts";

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

/** What has changed from one plan of a Gslb to the next. */
export interface PlanChanges {
  readonly before: GslbPlan | undefined;
  readonly after: GslbPlan;
  /** The hosts that are now answered from different clusters. New, undecided and held hosts are skipped. */
  readonly clusters: readonly ClusterChange[];
  /** The decided hosts that are new, or whose targets or all-down policy differ. At most `reportedHostsMax + 1`. */
  readonly withNewTargets: readonly HostPlan[];
  readonly hasNewRecords: boolean;
  /** Whether the records or the status differ. */
  readonly needsWrite: boolean;
}

export function* comparePlans(before: GslbPlan | undefined, after: GslbPlan): Steps<PlanChanges> {
  const clusters: ClusterChange[] = [];
  const withNewTargets: HostPlan[] = [];
  const previous = new Map(before?.hosts.map((host) => [host.host, host]));
  for (const host of after.hosts) {
    yield;
    const old = previous.get(host.host);
    const change = old && clusterChange(old, host, after.policy.policy?.strategy);
    if (change !== undefined) clusters.push(change);
    if (withNewTargets.length <= reportedHostsMax && hasNewTargets(servedDecision(old), servedDecision(host)))
      withNewTargets.push(host);
  }
  const hasNewRecords = !(yield* areSameLists(before?.records, after.records));
  const needsWrite =
    hasNewRecords || before === undefined || !(yield* isSameStatus(before.status, after.status));
  return { before, after, clusters, withNewTargets, hasNewRecords, needsWrite };
}

function* isSameStatus(a: GslbPlan["status"], b: GslbPlan["status"]): Steps<boolean> {
  return (
    (yield* areSameLists(a.servers, b.servers)) && deepEqual({ ...a, servers: [] }, { ...b, servers: [] })
  );
}

/** A held host keeps its stored answer, because its decision lacks the peers that have not responded yet. */
function servedDecision(host: HostPlan | undefined): Decision | undefined {
  return host?.held === false ? host.decision : undefined;
}

function hasNewTargets(old: Decision | undefined, decision: Decision | undefined): boolean {
  if (old === undefined || decision === undefined) return decision !== undefined;
  return (
    old.fallback?.mode !== decision.fallback?.mode ||
    !deepEqual(answeredTargets(old), answeredTargets(decision))
  );
}

function clusterChange(
  old: HostPlan,
  { host, decision, held }: HostPlan,
  strategy: Strategy | undefined,
): ClusterChange | undefined {
  if (old.decision === undefined || decision === undefined || old.held || held) return undefined;
  const from = preferredClusters(old.decision);
  const to = preferredClusters(decision);
  if (from.join() === to.join()) return undefined;
  const removed = decision.reasons.filter(({ geoTag }) => from.includes(geoTag) && !to.includes(geoTag));
  // A drain is planned, so it must not raise the failover alert.
  const losing =
    removed.length > 0
      ? removed
      : decision.reasons.filter(({ geoTag, share }) => share && from.includes(geoTag));
  const isDrain = to.length > 0 && losing.length > 0 && losing.every(({ rule }) => rule === "Drained");
  return { host, from, to, cause: isDrain ? "drained" : causeOf(from, to, strategy), decision };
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
