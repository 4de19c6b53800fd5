import { deepEqual } from "@meridian/kube";
import { addressFamilies } from "../../../names/address-family.ts";
import { canonicalName } from "../../../names/dns-name.ts";
import {
  dnsTypeLabel,
  legacyDnsTypeLabel,
  type DnsEndpoint,
  type DnsEndpointRecord,
} from "../../../resources/dns-endpoint.ts";
import type { DelegatedZone } from "../delegation-provider.ts";

/** The labels that select a DNSEndpoint for external-dns, in the current and the legacy API group. */
export const delegationLabels: Readonly<Record<string, string>> = {
  [dnsTypeLabel]: "extdns",
  [legacyDnsTypeLabel]: "extdns",
};

/**
 * Marks a delegation that this cluster has left while other clusters remain in it. The value is the parent zone. The
 * records are kept because this cluster's external-dns may own them.
 */
export const leftDelegationAnnotation = "meridian/left-delegation";

/**
 * The records of a delegation: the NS set of all clusters, and glue for this cluster only. Existing glue is kept for an
 * address family whose lookup failed.
 */
export function delegationRecords(
  zone: DelegatedZone,
  present: readonly DnsEndpointRecord[],
): readonly DnsEndpointRecord[] {
  const { loadBalancedZone, nameServers, ownNameServer, ttlSeconds: recordTTL } = zone;
  const isOwn = ({ dnsName = "" }: DnsEndpointRecord): boolean => canonicalName(dnsName) === ownNameServer;
  const glue = addressFamilies.map((recordType) => {
    const records = recordType === zone.unknownFamily ? present.filter(isOwn) : [];
    const kept = records.filter((record) => record.recordType === recordType);
    const targets = [...zone.ownAddresses[recordType], ...kept.flatMap((record) => record.targets ?? [])];
    return { recordType, targets: [...new Set(targets)] };
  });
  return [
    { dnsName: canonicalName(loadBalancedZone), recordType: "NS", recordTTL, targets: nameServers },
    ...glue
      .filter(({ targets }) => targets.length > 0)
      .map(({ recordType, targets }) => ({ dnsName: ownNameServer, recordType, recordTTL, targets })),
  ];
}

/** Replaces the records and keeps other metadata. Returns `stored` itself if nothing changes. */
export function withDelegation(
  stored: DnsEndpoint,
  records: readonly DnsEndpointRecord[],
  leftParent?: string,
): DnsEndpoint {
  const { [leftDelegationAnnotation]: _left, ...others } = stored.metadata.annotations ?? {};
  const annotations =
    leftParent === undefined ? others : { ...others, [leftDelegationAnnotation]: leftParent };
  const { annotations: _annotations, ...metadata } = stored.metadata;
  const next: DnsEndpoint = {
    ...stored,
    metadata: {
      ...metadata,
      labels: { ...metadata.labels, ...delegationLabels },
      ...(Object.keys(annotations).length === 0 ? {} : { annotations }),
    },
    spec: { ...stored.spec, endpoints: records },
  };
  return deepEqual(next, stored) ? stored : next;
}

/** Removes a name server's glue and NS targets, and any NS set that becomes empty. */
export function withoutNameServer(
  records: readonly DnsEndpointRecord[],
  nameServer: string,
): readonly DnsEndpointRecord[] {
  const isIt = (name: string | undefined): boolean => canonicalName(name ?? "") === canonicalName(nameServer);
  return records.flatMap((record) => {
    if (record.recordType !== "NS") return isIt(record.dnsName) ? [] : [record];
    const targets = (record.targets ?? []).filter((target) => !isIt(target));
    return targets.length === 0 ? [] : [{ ...record, targets }];
  });
}

/** The zone that a DNSEndpoint delegates, or `undefined` if it has no NS record. */
export function delegatedZoneOf(endpoint: DnsEndpoint): string | undefined {
  const record = endpoint.spec?.endpoints?.find(({ recordType }) => recordType === "NS");
  return record?.dnsName === undefined ? undefined : canonicalName(record.dnsName);
}
