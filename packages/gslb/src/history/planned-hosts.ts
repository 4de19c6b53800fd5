import { decisionOf } from "../decide/decision-record.ts";
import type { Decision } from "../decide/decision.ts";
import type { HostPlan } from "../decide/host-plan.ts";
import type { GslbPlan } from "../decide/plan-gslb.ts";
import { canonicalName } from "../names/dns-name.ts";
import type { PeerOnlyHosts } from "../reconcile/peer-only-hosts.ts";
import { answerState, type AnswerState } from "./answer-change.ts";
import type { SeenHost } from "./served-hosts.ts";

/** The hosts that a Gslb's plan serves. Lazy, so that a large Gslb is read in batches. */
export function* hostsOfPlan(
  plan: GslbPlan,
  { geoTag, isDeleted }: { readonly geoTag: string; readonly isDeleted: boolean },
): IterableIterator<SeenHost> {
  if (plan.records === undefined) return;
  const { policy } = plan.policy;
  const deleted = isDeleted ? geoTag : undefined;
  let last: (Pick<HostPlan, "decision" | "views"> & { readonly state: AnswerState }) | undefined;
  // Consecutive hosts usually share both objects.
  const stateOf = (decision: Decision, views: HostPlan["views"]): AnswerState => {
    if (last?.decision !== decision || last.views !== views)
      last = { decision, views, state: answerState({ decision, policy, views, deleted }) };
    return last.state;
  };
  for (const { host: name, decision, views, held, cause } of plan.hosts) {
    const host = canonicalName(name);
    const state = decision === undefined || held ? undefined : stateOf(decision, views);
    if (plan.recordRefusals?.has(host) !== true) yield { host, decision, state, cause, isDeleted };
  }
}

/** The hosts of a peer-only DNSEndpoint. Empty for any other key. */
export function* peerOnlyHostsOf(key: string, hosts: PeerOnlyHosts): IterableIterator<SeenHost> {
  for (const host of hosts.hostsOf(key)) {
    const record = hosts.decision(host);
    const decision = record?.held === false ? decisionOf(record) : undefined;
    yield {
      host,
      decision,
      state:
        decision && answerState({ ...record!, policy: record!.policy, decision, absent: record!.geoTag }),
    };
  }
}
