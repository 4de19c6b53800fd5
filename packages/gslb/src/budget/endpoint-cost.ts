import { utf8Length } from "@meridian/kube";
import { canonicalType } from "../publish/canonical-text.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import { nameBytes } from "../resources/record-cost.ts";

/** The fixed cost of an entry covers the expansion of this much text. */
const includedDataBytes = 256;
/**
 * The most bytes in the zone per byte of a target. Other types take 2, because a name in record data is stored twice.
 * Type bitmaps and IPv6 hints are much longer than their text.
 */
const expansionByType: ReadonlyMap<string, number> = new Map(
  Object.entries({ A: 1, AAAA: 1, TXT: 1, CSYNC: 4, HTTPS: 6, SVCB: 6 }),
);

/** The peak memory of one entry of a DNSEndpoint's `spec.endpoints`. */
export function recordBytes({
  dnsName,
  recordType,
  targets,
  labels,
  providerSpecific,
}: DnsEndpointRecord): number {
  const type = canonicalType(recordType ?? "A");
  const propertyCount = Object.keys(labels ?? {}).length + (providerSpecific?.length ?? 0);
  let dataBytes = 0;
  // One port number in a WKS record (type 11) can take a bitmap of 8 KiB.
  for (const target of targets ?? []) dataBytes += type === "TYPE11" ? 8_192 : utf8Length(target);
  dataBytes += ((expansionByType.get(type) ?? 2) - 1) * Math.max(0, dataBytes - includedDataBytes);
  return 1_400 + nameBytes(dnsName ?? "") + 128 * (propertyCount + (targets?.length ?? 0)) + 4 * dataBytes;
}
