import { parseGslbPolicy } from "../decide/gslb-policy.ts";
import { settingsOf, type PublishedPolicy } from "../policy/published-policy.ts";
import { graceOf } from "../resources/deleted-gslb.ts";
import type { DnsEndpoint } from "../resources/dns-endpoint.ts";
import type { Gslb, GslbStrategy } from "../resources/gslb.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import { parseDecisions } from "../status/decision-annotation.ts";
import { hasOutdatedEndpoint } from "../text/stored-messages.ts";

export interface GslbWithStrategy {
  readonly gslb: Gslb;
  /** Set if `gslb` has its last valid strategy: the errors in the one that was replaced. */
  readonly strategyProblems?: readonly string[] | undefined;
}

export interface StrategySources {
  readonly readEndpoint: () => DnsEndpoint | undefined;
  /** The Gslb of this replica's last plan, which may be a deleted one of the same name. */
  readonly planned: Gslb | undefined;
}

/**
 * Replaces an invalid `spec.strategy` with the one behind the stored decisions, so that the hosts still fail over. All
 * replicas then use the same one, also after a restart. The last plan counts only if the DNSEndpoint is missing or outdated.
 */
export function withLastValidStrategy(
  gslb: Gslb,
  { readEndpoint, planned }: StrategySources,
): GslbWithStrategy {
  const { problems } = parseGslbPolicy(gslb);
  if (problems === undefined) return { gslb };
  const endpoint = readEndpoint();
  const usesPlan =
    (endpoint === undefined || hasOutdatedEndpoint(gslb)) &&
    planned !== undefined &&
    (planned.metadata.uid === gslb.metadata.uid || graceOf(planned) !== undefined);
  const strategy = usesPlan ? planned.spec?.strategy : storedStrategy(endpoint, gslb);
  const repaired = strategy && { ...gslb, spec: { ...gslb.spec, strategy } };
  // The last plan's strategy may be invalid too, and tenants can edit the decisions.
  if (repaired === undefined || parseGslbPolicy(repaired).problems !== undefined) return { gslb };
  return { gslb: repaired, strategyProblems: problems.map(({ message }) => message) };
}

function storedStrategy(endpoint: DnsEndpoint | undefined, gslb: Gslb): GslbStrategy | undefined {
  const decisions = endpoint === undefined ? "missing" : parseDecisions(endpoint);
  const policy = typeof decisions === "string" ? undefined : decisions[0]?.policy;
  return policy && strategyOf(policy, gslb);
}

function strategyOf(policy: PublishedPolicy, { spec }: Gslb): GslbStrategy {
  const { type, weight, dnsTtlSeconds, splitBrainThresholdSeconds, ...settings } = settingsOf(policy);
  // A failover order hides the spec's primary, which applies again once the annotation is removed.
  const primaryGeoTag =
    settings.failoverOrder === undefined
      ? settings.primaryGeoTag
      : (spec?.strategy?.primaryGeoTag ?? settings.primaryGeoTag);
  // Other types get their weights from an annotation.
  const optional = omitUndefined({ primaryGeoTag, weight: type === "roundRobin" ? weight : undefined });
  return { type, dnsTtlSeconds, splitBrainThresholdSeconds, ...optional };
}
