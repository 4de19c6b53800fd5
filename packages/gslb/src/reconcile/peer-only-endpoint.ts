import { canonicalName } from "../names/dns-name.ts";
import type { PublishedPolicy } from "../policy/published-policy.ts";
import { parsePublishedPolicy, publishedPolicyText } from "../protocol/policy-text.ts";
import {
  localDnsTypeLabels,
  peerOnlyLabel,
  type DnsEndpoint,
  type DnsEndpointRecord,
} from "../resources/dns-endpoint.ts";
import { dnsEndpointType } from "../resources/resource-types.ts";

const zoneAnnotation = "meridian/zone";
/** Set on a host's first record: the policy that peers publish for the host. */
const policyProperty = "meridian/policy";

export interface StoredPeerOnlyHost {
  readonly policy: PublishedPolicy | undefined;
  readonly records: readonly DnsEndpointRecord[];
}

export function peerOnlyEndpoint(
  ref: { readonly namespace?: string; readonly name: string },
  zone: string,
  records: readonly DnsEndpointRecord[],
): DnsEndpoint {
  return {
    apiVersion: `${dnsEndpointType.group}/${dnsEndpointType.version}`,
    kind: dnsEndpointType.kind,
    metadata: {
      ...ref,
      labels: { ...localDnsTypeLabels, "app.kubernetes.io/managed-by": "meridian", [peerOnlyLabel]: "true" },
      annotations: { ...localDnsTypeLabels, [zoneAnnotation]: zone },
    },
    spec: { endpoints: records },
  };
}

/** Reads the zone and the hosts, by canonical name, from a peer-only DNSEndpoint. */
export function storedPeerOnlyHosts({ metadata, spec }: DnsEndpoint): {
  readonly zone: string | undefined;
  readonly hosts: ReadonlyMap<string, StoredPeerOnlyHost>;
} {
  const hosts = new Map<string, { policy: PublishedPolicy | undefined; records: DnsEndpointRecord[] }>();
  for (const record of spec?.endpoints ?? []) {
    const host = canonicalName(record.dnsName ?? "");
    const stored = hosts.get(host);
    if (stored === undefined) hosts.set(host, { policy: policyIn(record), records: [record] });
    else stored.records.push(record);
  }
  return { zone: metadata.annotations?.[zoneAnnotation], hosts };
}

/** Adds the peers' policy to a host's records, so that it is known after a restart even if no peer is reachable. */
export function withPolicy(
  records: readonly DnsEndpointRecord[],
  policy: PublishedPolicy | undefined,
): readonly DnsEndpointRecord[] {
  if (policy === undefined) return records;
  const providerSpecific = [{ name: policyProperty, value: publishedPolicyText(policy) }];
  return records.map((record, index) => (index === 0 ? { ...record, providerSpecific } : record));
}

function policyIn({ providerSpecific, recordTTL = 0 }: DnsEndpointRecord): PublishedPolicy | undefined {
  const value = providerSpecific?.find(({ name }) => name === policyProperty)?.value;
  return value === undefined ? undefined : parsePublishedPolicy(value, recordTTL);
}
