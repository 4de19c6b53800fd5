import { findCondition } from "@meridian/kube";
import {
  failbackDelayAnnotation,
  failoverOrderAnnotation,
  fallbackAddressesAnnotation,
  whenAllDownAnnotation,
} from "../../resources/gslb-annotations.ts";
import type { GslbPolicy } from "../gslb-policy.ts";
import type { GslbSnapshot } from "../gslb-snapshot.ts";
import type { HostPlan } from "../host-plan.ts";
import {
  parsePublishedPolicy,
  publishedPolicyText,
  withoutNamespace,
  type PublishedPolicy,
} from "../published-host.ts";
import { outcome, satisfied, type ConditionOutcome } from "./condition-types.ts";

/** A Gslb is usually edited in one cluster after another, so a difference is reported only once it is this old. */
const graceMs = 5_000;

/** How the policies that peers publish for a Gslb's hosts differ from its own. */
export interface PolicyDifference {
  readonly message: string;
  /** When its grace period ends, in wall-clock milliseconds. */
  readonly reportAt: number;
}

/** @param before the difference in the previous plan. Each step of a rollout changes it, and restarts the grace period. */
export function policyDifference(
  policy: GslbPolicy | undefined,
  hosts: readonly HostPlan[],
  { before, now }: { readonly before: PolicyDifference | undefined; readonly now: number },
): PolicyDifference | undefined {
  if (policy === undefined) return undefined;
  const ownText = publishedPolicyText(policy);
  // Hosts are grouped by difference, so that a Gslb with many hosts does not fill the message with one peer.
  const hostsByDifference = new Map<string, string[]>();
  for (const { host, views } of hosts)
    for (const { family, geoTag, policyText, policyTtl = policy.ttlSeconds } of views) {
      if (family !== "A" || policyText === undefined) continue;
      if (withoutNamespace(policyText) === ownText && policyTtl === policy.ttlSeconds) continue;
      // Parsing drops the keys that only a newer version knows.
      const settings = differingSettings(policy, parsePublishedPolicy(policyText, policyTtl));
      if (settings === "") continue;
      const text = `${peerPhrase(geoTag)} ${settings}`;
      hostsByDifference.set(text, [...(hostsByDifference.get(text) ?? []), host]);
    }
  if (hostsByDifference.size === 0) return undefined;
  const differences = [...hostsByDifference].map(
    ([text, [first, ...others]]) =>
      `${text} for ${first}${others.length === 0 ? "" : ` and ${others.length} more`}`,
  );
  const message = `${differences.join("; ")}; answers depend on which cluster is queried; use the same spec and annotations in every cluster`;
  // The minimum covers a clock that was set back.
  return {
    message,
    reportAt: Math.min(before?.message === message ? before.reportAt : Infinity, now + graceMs),
  };
}

/** Absent until policies first differ. It keeps its value during a grace period, and until a reported peer has answered. */
export function policiesAgree(
  difference: PolicyDifference | undefined,
  hosts: readonly HostPlan[],
  { gslb, now }: Pick<GslbSnapshot, "gslb" | "now">,
): ConditionOutcome | undefined {
  if (difference !== undefined) {
    const { message, reportAt } = difference;
    return reportAt > now
      ? undefined
      : outcome("PoliciesAgree", "False", { reason: "PolicyDiffers", message });
  }
  const reported = findCondition(gslb.status?.conditions, "PoliciesAgree");
  if (reported === undefined) return undefined;
  // Peers' policies are not persisted, so after a restart a reported peer must answer before it counts as agreeing.
  const isWaiting = hosts.some(({ views }) =>
    views.some(({ geoTag, asOf }) => asOf === undefined && reported.message.includes(peerPhrase(geoTag))),
  );
  return isWaiting ? undefined : satisfied("PoliciesAgree", "all reporting peers have the same policy");
}

function peerPhrase(geoTag: string): string {
  return `peer ${geoTag} has`;
}

/** Each published setting under the name that users write. */
function settingsOf(policy: PublishedPolicy): ReadonlyMap<string, string | number | undefined> {
  const { strategy, whenAllDown, failbackDelaySeconds: delay } = policy;
  const failover = strategy.type === "failover" ? strategy : undefined;
  const weights = strategy.type === "roundRobin" ? Object.entries(strategy.weight ?? {}) : [];
  const fallback = whenAllDown?.mode === "fallback" ? Object.values(whenAllDown.addresses).flat() : [];
  return new Map<string, string | number | undefined>([
    ["strategy", policy.strategyName],
    ["primaryGeoTag", failover?.primaryGeoTag],
    [
      "weights",
      weights
        .map((entry) => entry.join("="))
        .toSorted()
        .join(),
    ],
    ["dnsTtlSeconds", policy.ttlSeconds],
    ["splitBrainThresholdSeconds", policy.splitBrainThresholdSeconds],
    [failoverOrderAnnotation, failover?.order?.join()],
    [failbackDelayAnnotation, policy.isFailbackManual === true ? "manual" : delay && `${delay}s`],
    [whenAllDownAnnotation, whenAllDown?.mode],
    [fallbackAddressesAnnotation, fallback.toSorted().join()],
  ]);
}

/** Empty if the policies are the same. */
function differingSettings(own: PublishedPolicy, theirs: PublishedPolicy | undefined): string {
  if (theirs === undefined) return "an invalid spec";
  const ownSettings = settingsOf(own);
  const shown = (value: string | number | undefined): string => String(value ?? "") || "unset";
  const theirSettings = settingsOf(theirs);
  // An order replaces the primary, which then need not be the one in the spec.
  const hasOrder = [ownSettings, theirSettings].some(
    (each) => each.get(failoverOrderAnnotation) !== undefined,
  );
  return [...theirSettings]
    .filter(([name]) => !hasOrder || name !== "primaryGeoTag")
    .filter(([name, value]) => shown(value) !== shown(ownSettings.get(name)))
    .map(([name, value]) => `${name} ${shown(value)} (here ${shown(ownSettings.get(name))})`)
    .join(" and ");
}
