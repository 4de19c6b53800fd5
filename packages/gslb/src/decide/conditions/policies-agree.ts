import { findCondition } from "@meridian/kube";
import { comparedSettings } from "../../policy/policy-table.ts";
import { settingsOf, type PublishedPolicy } from "../../policy/published-policy.ts";
import { parsePublishedPolicy, publishedPolicyText, unsupportedSetting } from "../../protocol/policy-text.ts";
import { withoutNamespace } from "../../protocol/published-host.ts";
import type { Steps } from "../../tasks/steps.ts";
import { listed } from "../../text/phrases.ts";
import { joinMessages, shortText } from "../../text/short-text.ts";
import { reportsPolicyOf } from "../../text/stored-messages.ts";
import type { GslbPolicy } from "../gslb-policy.ts";
import type { GslbSnapshot } from "../gslb-snapshot.ts";
import type { HostPlan } from "../host-plan.ts";
import { messagePartsMax, outcome, satisfied, type ConditionOutcome } from "./condition-types.ts";

/** A Gslb is usually edited in one cluster after another, so a difference is reported only once it is this old. */
const graceMs = 5_000;

/** How the policies that peers publish for a Gslb's hosts differ from its own. */
export interface PolicyDifference {
  readonly message: string;
  /** When its grace period ends, in wall-clock milliseconds. */
  readonly reportAt: number;
}

/** @param before the difference in the previous plan. Each step of a rollout changes it, and restarts the grace period. */
export function* policyDifference(
  policy: GslbPolicy | undefined,
  hosts: readonly HostPlan[],
  {
    before,
    now,
    fleet,
  }: Pick<GslbSnapshot, "fleet" | "now"> & { readonly before: PolicyDifference | undefined },
): Steps<PolicyDifference | undefined> {
  if (policy === undefined) return undefined;
  const ownText = publishedPolicyText(policy);
  // Hosts are grouped by difference, so that a Gslb with many hosts does not fill the message with one peer.
  const hostsByDifference = new Map<string, string[]>();
  // An earlier version publishes no standing, and omits the annotations that it does not know.
  const maybeOlder = new Set<string>();
  // Thousands of hosts share a few policies.
  const settingsByPolicy = new Map<string, string>();
  for (const { host, zone, views } of hosts) {
    for (const { family, geoTag, policyText, policyTtl = policy.ttlSeconds } of views) {
      if (family !== "A" || policyText === undefined) continue;
      if (withoutNamespace(policyText) === ownText && policyTtl === policy.ttlSeconds) continue;
      const settings = settingsByPolicy.getOrInsertComputed(`${policyTtl} ${policyText}`, () =>
        shortText(differingSettings(policy, policyText, policyTtl)),
      );
      if (settings === "") continue;
      if (fleet?.(zone).standingPeers?.includes(geoTag) !== true) maybeOlder.add(geoTag);
      hostsByDifference.getOrInsertComputed(`peer ${geoTag} has ${settings}`, () => []).push(host);
    }
    if (hostsByDifference.size >= messagePartsMax) break;
    yield;
  }
  if (hostsByDifference.size === 0) return undefined;
  const differences = [...hostsByDifference].map(
    ([text, [first, ...others]]) =>
      `${text} for ${first}${others.length === 0 ? "" : ` and ${others.length} more`}`,
  );
  const upgrade =
    maybeOlder.size === 0 ? "" : `, and upgrade ${listed([...maybeOlder].sort())} if the difference remains`;
  const message = `${joinMessages(differences)}; answers depend on which cluster is queried; use the same spec and annotations in every cluster${upgrade}`;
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
    views.some(({ geoTag, asOf }) => asOf === undefined && reportsPolicyOf(reported.message, geoTag)),
  );
  return isWaiting ? undefined : satisfied("PoliciesAgree", "all reporting peers have the same policy");
}

/** Empty if the policies are the same. */
function differingSettings(ownPolicy: PublishedPolicy, policyText: string, ttlSeconds: number): string {
  // Parsing drops the keys that only a newer version knows.
  const theirPolicy = parsePublishedPolicy(policyText, ttlSeconds);
  if (theirPolicy === undefined) {
    const setting = unsupportedSetting(policyText);
    return setting === undefined
      ? "an invalid spec"
      : `a policy that this version does not support (${setting})`;
  }
  const [own, theirs] = [settingsOf(ownPolicy), settingsOf(theirPolicy)];
  const here = comparedSettings(own);
  const shown = (value: string = ""): string => value || "unset";
  // An order replaces the primary, which then need not be the one in the spec.
  const hasOrder = (own.failoverOrder ?? theirs.failoverOrder) !== undefined;
  return Object.entries(comparedSettings(theirs))
    .filter(([name]) => !hasOrder || name !== "primaryGeoTag")
    .filter(([name, value]) => shown(value) !== shown(here[name]))
    .map(([name, value]) => `${name} ${shown(value)} (here ${shown(here[name])})`)
    .join(" and ");
}
