import { findCondition } from "@meridian/kube";
import { storedSettings } from "../decide/answer-labels.ts";
import { annotatedSettings, parseGslbPolicy } from "../decide/gslb-policy.ts";
import { readHealthCheck } from "../decide/health/health-check-settings.ts";
import { AnnotationReader } from "../policy/annotation-reader.ts";
import { settingsOf } from "../policy/published-policy.ts";
import { publishedPolicyText } from "../protocol/policy-text.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import type { Gslb } from "../resources/gslb.ts";
import { recordBytes } from "./endpoint-cost.ts";

/** The cost of a host includes this many characters of policy. */
const includedLength = 512;

/**
 * What a long policy adds to each host, which repeats it in a TXT record and in labels.
 *
 * @param stored the Gslb's records, which hold the last valid values of invalid annotations
 */
export function policyBytes(gslb: Gslb, stored?: () => readonly DnsEndpointRecord[] | undefined): number {
  if (gslb.metadata.annotations === undefined && gslb.spec?.strategy?.weight === undefined) return 0;
  const parsed = parseGslbPolicy(gslb);
  const isValid = parsed.policy !== undefined && parsed.ignored === undefined;
  const settings = isValid ? settingsOf(parsed.policy) : annotatedSettings(gslb, storedSettings(stored?.()));
  const labels = [settings.onlyClusters, settings.addressFilter].join();
  return (
    3 * Math.max(0, publishedPolicyText(parsed.policy, settings).length + labels.length - includedLength)
  );
}

/** While its spec is invalid, a Gslb keeps its stored records, which a tenant can make much larger than planned ones. */
export function keptRecordBytes(gslb: Gslb, stored?: () => readonly DnsEndpointRecord[] | undefined): number {
  if (stored === undefined || parseGslbPolicy(gslb).policy !== undefined) return 0;
  return (stored() ?? []).reduce((sum, record) => sum + recordBytes(record), 0);
}

/** Whether a Gslb asks for a health check that its status does not report yet. That is unknown if its CRD prunes conditions. */
export function hasNewCheck(gslb: Gslb): boolean {
  const conditions = gslb.status?.conditions ?? [];
  return (
    conditions.length > 0 &&
    findCondition(conditions, "HealthChecksPassing") === undefined &&
    checkBytes(gslb) > 0
  );
}

/** The active check of one address of one host. Hosts share a probe unless each sends its own name. */
export function checkBytes({ metadata }: Gslb): number {
  const check = readHealthCheck(new AnnotationReader(metadata.annotations));
  if (check === undefined) return 0;
  return check.http === undefined || check.http.host !== undefined ? 700 : 2_000;
}
