/* The samples of one Gslb or host, without the labels that name it. `perObjectMetrics` describes each metric. */

import { isAlias } from "../decide/conditions/condition-types.ts";
import type { HostHealth } from "../decide/health/health.ts";
import { combinedState } from "../decide/health/outside-verdicts.ts";
import type { HostPlan } from "../decide/host-plan.ts";
import { allDownModeOf } from "../decide/host-records.ts";
import type { GslbPlan } from "../decide/plan-gslb.ts";
import { targetStatesOf } from "../decide/target-states.ts";
import { parametersOf, rankOf, strategyTable } from "../policy/strategy-table.ts";
import type { Steps } from "../tasks/steps.ts";
import type { Samples } from "./streamed-metrics.ts";

export const hostHealths: readonly HostHealth[] = ["Healthy", "Unhealthy", "NotFound"];

export function* hostsByHealth({ hosts }: GslbPlan): Samples {
  for (const health of hostHealths) yield [[health], hosts.filter((host) => host.health === health).length];
}

export function* healthyAddresses({ status }: GslbPlan): Samples {
  yield [
    [],
    Object.values(status.healthyRecords).reduce((sum, addresses) => sum + (addresses?.length ?? 0), 0),
  ];
}

export function* healthyLocalAddresses({ status }: GslbPlan, geoTag: string): Samples {
  const local = status.loadBalancer?.exposedIps ?? [];
  const unanswered = new Set(local);
  for (const addresses of Object.values(status.healthyRecords)) {
    if (unanswered.size === 0) break;
    for (const address of addresses ?? []) unanswered.delete(address);
    yield;
  }
  yield [[geoTag], local.filter((address) => !unanswered.has(address)).length];
}

/** Has samples only if the Gslb's strategy has this `metricName`. */
export function* answersByHealth(plan: GslbPlan, geoTag: string, metricName: string): Samples {
  const strategy = plan.policy.policy?.strategy;
  if (strategy === undefined || strategyTable[strategy.type].metricName !== metricName) return;
  const role = strategy.type !== "failover" ? "" : rankOf(strategy, geoTag) === 0 ? "_primary" : "_secondary";
  const counts = yield* addressCounts(plan);
  for (const record of plan.records ?? [])
    if (allDownModeOf(record) !== undefined) counts.delete(record.dnsName ?? "");
  for (const health of hostHealths) {
    const hosts = plan.hosts.filter((host) => host.health === health);
    yield [[health + role], hosts.reduce((sum, { host }) => sum + (counts.get(host) ?? 0), 0)];
  }
}

export function* addressesByName(plan: GslbPlan): Samples {
  for (const [name, count] of yield* addressCounts(plan)) yield [[name], count];
}

/** By DNS name, including `localtargets-` names. */
function* addressCounts({ records = [] }: GslbPlan): Steps<Map<string, number>> {
  const counts = new Map<string, number>();
  for (const { dnsName = "", targets } of records) {
    counts.set(dnsName, (counts.get(dnsName) ?? 0) + (targets?.length ?? 0));
    yield;
  }
  return counts;
}

export function* falseConditions(plan: GslbPlan): Samples {
  for (const { type, status, reason } of plan.status.conditions ?? [])
    if (status === "False" && !isAlias({ type })) yield [[type, reason], 1];
}

export function* clusterAddresses(host: HostPlan, { policy }: GslbPlan, ownGeoTag: string): Samples {
  const states = targetStatesOf(host, ownGeoTag, parametersOf(policy.policy?.strategy).weight);
  // A fleet without IPv6 has no series for it.
  const isDual = states.some(({ family, count }) => family === "AAAA" && count > 0);
  for (const { geoTag, family, state, count } of states)
    if (family === "A" || isDual) yield [[geoTag, family, state], count];
}

export function* fallbackAddresses({ decision }: HostPlan): Samples {
  if (decision?.fallback === undefined) return;
  const { mode, targets } = decision.fallback;
  yield [[mode], targets.A.length + targets.AAAA.length];
}

export function* checkedAddresses({ check }: HostPlan): Samples {
  const states = check?.addresses.map(combinedState) ?? [];
  for (const state of new Set(states)) yield [[state], states.filter((each) => each === state).length];
}

export function* servicesBelowMinReady({ services }: HostPlan): Samples {
  const count = services.filter(({ requiredEndpoints }) => requiredEndpoints !== undefined).length;
  if (count > 0) yield [[], count];
}
