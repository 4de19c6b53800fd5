import {
  addressesOf,
  isPrivateAddress,
  noTargets,
  publicTargets,
  type FamilyTargets,
} from "../names/address-family.ts";
import { isEligible } from "../policy/only-clusters.ts";
import type { Safeguards } from "../policy/strategy-type.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import { internalLabel, onlyClustersLabel } from "./answer-labels.ts";
import { limitTargets } from "./answer-limit.ts";
import { allDownModeOf, withoutTargets } from "./host-records.ts";
import type { PeerView } from "./peer-view.ts";

/** The part of this cluster's healthy targets that it may publish as `localtargets-<host>`. */
export function publishable(targets: FamilyTargets, safeguards: Safeguards, self: string): FamilyTargets {
  if (!isEligible(safeguards, self)) return noTargets;
  return limitTargets(safeguards.hasInternalAnswers === true ? publicTargets(targets) : targets);
}

/** Applies the safeguards that are newer than a host's previous records. An address of unknown origin is removed. */
export function withSafeguards(
  records: readonly DnsEndpointRecord[],
  safeguards: Safeguards,
  known: { readonly published: FamilyTargets; readonly views: readonly PeerView[] },
): readonly DnsEndpointRecord[] {
  const { onlyClusters, hasInternalAnswers } = safeguards;
  return records.map((stored) => {
    let record = stored;
    if (hasInternalAnswers === true && record.labels?.[internalLabel] === undefined)
      record = withoutTargets(record, isPrivateAddress);
    if (onlyClusters?.join() === record.labels?.[onlyClustersLabel]) return record;
    const { [onlyClustersLabel]: _, ...others } = record.labels ?? {};
    if (onlyClusters === undefined) return { ...record, labels: others };
    record = { ...record, labels: { ...others, [onlyClustersLabel]: onlyClusters.join() } };
    const eligible = new Set([
      ...addressesOf(known.published),
      ...known.views.flatMap(({ geoTag, targets }) => (isEligible(safeguards, geoTag) ? targets : [])),
    ]);
    return allDownModeOf(record) === "fallback"
      ? record
      : withoutTargets(record, (each) => !eligible.has(each));
  });
}
