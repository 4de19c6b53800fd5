import { canonicalName } from "../names/dns-name.ts";
import { isLocalTargetsName, localTargetsName } from "../protocol/local-targets-name.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import type { DecisionRecord } from "./decision-record.ts";
import { fullFallback } from "./decision.ts";
import { withoutAlias } from "./fallback-name.ts";
import type { ExposedOutcome } from "./gslb-snapshot.ts";
import { withoutHeaderValues } from "./health/health-check-settings.ts";
import type { HostPlan } from "./host-plan.ts";
import type { GslbPlan } from "./plan-gslb.ts";

/** A Gslb's plan, with the inputs that its `DecisionRecord`s also need. */
export interface LatestPlan {
  readonly plan: GslbPlan;
  readonly exposed: ExposedOutcome;
  /** Wall-clock milliseconds. */
  readonly at: number;
}

/** Yields a `DecisionRecord` for each host of a Gslb, or for the given ones. */
export function* recordDecisions(
  { plan, exposed: { source }, at }: LatestPlan,
  hosts: readonly HostPlan[] = plan.hosts,
): IterableIterator<DecisionRecord> {
  const { policy } = plan.policy;
  const { records = [], recordRefusals, status } = plan;
  // The planned records can lack the local targets if the spec is invalid or the DNSEndpoint has another owner.
  const served = new Set<string>();
  for (const { dnsName = "", targets } of records)
    if (targets?.length && isLocalTargetsName(dnsName)) served.add(canonicalName(dnsName));
  for (const hostPlan of hosts) {
    const check = hostPlan.check && {
      ...hostPlan.check,
      settings: withoutHeaderValues(hostPlan.check.settings),
    };
    const { zone, health, cause, services, exposed, views, deferrals = [], decision, held } = hostPlan;
    const host = canonicalName(hostPlan.host);
    const localName = canonicalName(localTargetsName(host, zone));
    const local = {
      health,
      healthPolicy: policy?.healthPolicy ?? "Any",
      services: services.map(({ namespace, name, state }) => ({ namespace, name, state })),
      targets: exposed,
      source,
      published: served.has(localName) && recordRefusals?.has(localName) !== true,
      ...omitUndefined({ cause, check, refusal: recordRefusals?.get(host) }),
    };
    const inEffect = policy && hostPlan.aliasProblem !== undefined ? withoutAlias(policy) : policy;
    const decided = {
      views,
      deferrals,
      held,
      ...omitUndefined({
        policy: inEffect,
        fallback: decision && fullFallback(decision),
      }),
    };
    yield { host, zone: canonicalName(zone), geoTag: status.geoTag, at, local, ...decided };
  }
}
