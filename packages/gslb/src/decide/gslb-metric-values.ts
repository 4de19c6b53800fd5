import { rankOf } from "../policy/strategy-table.ts";
import type { Strategy } from "../policy/strategy-type.ts";
import type { Steps } from "../tasks/steps.ts";
import type { HostHealth } from "./health/health.ts";
import { allDownModeOf } from "./host-records.ts";
import type { GslbPlan } from "./plan-gslb.ts";

export const hostHealths: readonly HostHealth[] = ["Healthy", "Unhealthy", "NotFound"];

/** The values of k8gb's metrics for one Gslb. */
export interface GslbMetricValues {
  /** Number of hosts by health. Every health value has an entry. */
  readonly hosts: ReadonlyMap<HostHealth, number>;
  /** Number of addresses in the answers of all hosts, except those from an all-down policy. */
  readonly healthyRecords: number;
  /** Number of this cluster's addresses that appear in any answer. */
  readonly healthyLocalRecords: number;
  /** Number of answered addresses by local host health. For failover, the key also says if this cluster is primary. */
  readonly answered:
    | {
        readonly strategy: Strategy["type"];
        readonly byStatus: ReadonlyMap<string, number>;
      }
    | undefined;
  /** Number of addresses by DNS name, including `localtargets-` names. */
  readonly endpoints: ReadonlyMap<string, number>;
}

/** Takes a step per record and host. */
export function* gslbMetricValues(
  plan: Pick<GslbPlan, "status" | "hosts" | "policy" | "records">,
  self: string,
): Steps<GslbMetricValues> {
  const { status, hosts } = plan;
  const endpoints = new Map<string, number>();
  for (const { dnsName = "", targets = [] } of plan.records ?? []) {
    endpoints.set(dnsName, (endpoints.get(dnsName) ?? 0) + (targets?.length ?? 0));
    yield;
  }
  const byHealth = new Map(hostHealths.map((health) => [health, 0]));
  for (const { health } of hosts) byHealth.set(health, (byHealth.get(health) ?? 0) + 1);
  const answered = Object.values(status.healthyRecords).flat();
  const inAnswers = new Set(answered);
  const own = status.loadBalancer?.exposedIps ?? [];
  return {
    hosts: byHealth,
    healthyRecords: answered.length,
    healthyLocalRecords: own.filter((address) => inAnswers.has(address)).length,
    answered: yield* answeredByStatus(plan, { self, endpoints }),
    endpoints,
  };
}

function* answeredByStatus(
  { hosts, policy, records = [] }: Pick<GslbPlan, "hosts" | "policy" | "records">,
  { self, endpoints }: { readonly self: string; readonly endpoints: ReadonlyMap<string, number> },
): Steps<GslbMetricValues["answered"]> {
  const strategy = policy.policy?.strategy;
  if (strategy === undefined) return undefined;
  const suffix = strategy.type !== "failover" ? "" : rankOf(strategy, self) === 0 ? "_primary" : "_secondary";
  const byStatus = new Map(hostHealths.map((health) => [`${health}${suffix}`, 0]));
  const down = new Set(
    records.filter((record) => allDownModeOf(record) !== undefined).map(({ dnsName }) => dnsName),
  );
  for (const { host, health } of hosts) {
    yield;
    if (down.has(host)) continue;
    const status = `${health}${suffix}`;
    byStatus.set(status, (byStatus.get(status) ?? 0) + (endpoints.get(host) ?? 0));
  }
  return { strategy: strategy.type, byStatus };
}
