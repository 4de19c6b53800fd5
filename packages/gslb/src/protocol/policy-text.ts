import { internalAnswers } from "../policy/internal-answers.ts";
import { onlyClusters } from "../policy/only-clusters.ts";
import { fromRows, policyTable, type TableFields } from "../policy/policy-table.ts";
import { policyFrom, settingsOf, type PublishedPolicy } from "../policy/published-policy.ts";
import { decodeTag, encodeTag } from "../policy/setting-values.ts";
import type { Safeguards } from "../policy/strategy-type.ts";
import { stringsOf, txtData, valuesOf } from "./txt-data.ts";

const version = "v=1";
/** Thousands of hosts can share a policy. */
const texts = new WeakMap<PublishedPolicy, string>();

/**
 * Encodes a policy as TXT data in presentation form: `"v=1" "strategy=failover" "primary=eu" "threshold=60"`. A Gslb with
 * an invalid spec has no policy and publishes only the version and its safeguards. The policy's TTL is sent as the TTL of the record.
 */
export function publishedPolicyText(
  policy: PublishedPolicy | undefined,
  safeguards: Safeguards = {},
): string {
  const known = policy && texts.get(policy);
  if (known !== undefined) return known;
  const parts = [version];
  if (policy === undefined)
    parts.push(...onlyClusters.encode(safeguards), ...internalAnswers.encode(safeguards));
  else {
    const settings = settingsOf(policy);
    const { type, primaryGeoTag, splitBrainThresholdSeconds: threshold } = settings;
    parts.push(`strategy=${type}`);
    if (primaryGeoTag !== undefined) parts.push(`primary=${encodeTag(primaryGeoTag)}`);
    if (threshold > 0) parts.push(`threshold=${threshold}`);
    for (const row of policyTable) parts.push(...row.encode(settings));
  }
  const text = txtData(parts);
  if (policy !== undefined) texts.set(policy, text);
  return text;
}

/** The inverse of `publishedPolicyText`. `undefined` if the version or strategy is missing or unknown. */
export function parsePublishedPolicy(data: string, ttlSeconds: number): PublishedPolicy | undefined {
  const parts = stringsOf(data);
  if (!parts.includes(version)) return undefined;
  const threshold = Number(valuesOf(parts, "threshold")[0] ?? 0);
  return policyFrom({
    type: valuesOf(parts, "strategy")[0] ?? "",
    primaryGeoTag: decodeTag(valuesOf(parts, "primary")[0] ?? ""),
    dnsTtlSeconds: ttlSeconds,
    splitBrainThresholdSeconds: Number.isSafeInteger(threshold) && threshold > 0 ? threshold : 0,
    ...fromRows<TableFields>((row) => row.decode((key) => valuesOf(parts, key))),
  });
}

export function hasSafeguards(data: string): boolean {
  return /"(?:only|internal)=/.test(data);
}

export function publishedSafeguards(data: string): Safeguards {
  const values = (key: string): readonly string[] => valuesOf(stringsOf(data), key);
  return { ...onlyClusters.decode(values), ...internalAnswers.decode(values) };
}

/** The first string of a peer's policy that this version cannot apply, such as `strategy=latency`. */
export function unsupportedSetting(data: string): string | undefined {
  const applied = new Set(
    stringsOf(publishedPolicyText(parsePublishedPolicy(data, 0), publishedSafeguards(data))),
  );
  return stringsOf(data).find((part) => !applied.has(part) && !/^(?:namespace|host|deleted)=/.test(part));
}
