import { parseGslbPolicy } from "../decide/gslb-policy.ts";
import { settingsOf, type PublishedPolicy } from "../policy/published-policy.ts";
import type { DnsEndpoint } from "../resources/dns-endpoint.ts";
import type { Gslb, GslbStrategy } from "../resources/gslb.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import { parseDecisions } from "../status/decision-annotation.ts";
import { conditionSays, lastValidStrategyText, outdatedEndpointText } from "../text/stored-messages.ts";

export interface GslbWithStrategy {
  readonly gslb: Gslb;
  /** Set if `gslb` has its last valid strategy: the errors in the one that was replaced. */
  readonly strategyProblems?: readonly string[] | undefined;
}

/**
 * Replaces an invalid `spec.strategy` with the one behind the stored decisions, so that the hosts still fail over.
 * It reads no earlier plan, so all replicas use the same strategy, also after a restart.
 */
export function withLastValidStrategy(
  gslb: Gslb,
  readEndpoint: () => DnsEndpoint | undefined,
): GslbWithStrategy {
  const { problems } = parseGslbPolicy(gslb);
  if (problems === undefined) return { gslb };
  // A DNSEndpoint that cannot be written may have a strategy that was replaced long ago, unless that is in effect already.
  const isOutdated =
    conditionSays(gslb, "Programmed", outdatedEndpointText) &&
    !conditionSays(gslb, "Accepted", lastValidStrategyText);
  const policy = isOutdated ? undefined : storedPolicy(readEndpoint());
  const repaired = policy && { ...gslb, spec: { ...gslb.spec, strategy: strategyOf(policy, gslb) } };
  // Tenants can edit the decisions.
  if (repaired === undefined || parseGslbPolicy(repaired).problems !== undefined) return { gslb };
  return { gslb: repaired, strategyProblems: problems.map(({ message }) => message) };
}

function storedPolicy(endpoint: DnsEndpoint | undefined): PublishedPolicy | undefined {
  const decisions = endpoint === undefined ? "missing" : parseDecisions(endpoint);
  return typeof decisions === "string" ? undefined : decisions[0]?.policy;
}

function strategyOf(policy: PublishedPolicy, { spec }: Gslb): GslbStrategy {
  const { type, weight, dnsTtlSeconds, splitBrainThresholdSeconds, ...settings } = settingsOf(policy);
  // A failover order hides the spec's primary, which applies again once the annotation is removed.
  const primaryGeoTag =
    settings.failoverOrder === undefined ? settings.primaryGeoTag : spec?.strategy?.primaryGeoTag;
  // Other types get their weights from an annotation.
  const optional = omitUndefined({ primaryGeoTag, weight: type === "roundRobin" ? weight : undefined });
  return { type, dnsTtlSeconds, splitBrainThresholdSeconds, ...optional };
}
