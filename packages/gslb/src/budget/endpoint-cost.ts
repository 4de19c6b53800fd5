import { controllerOf, utf8Length } from "@meridian/kube";
import { challengePrefix } from "../decide/acme-challenge.ts";
import { canonicalOwner, canonicalType } from "../publish/canonical-text.ts";
import { bitmapBytes, countParts, nameBytesMax } from "../publish/record-size.ts";
import {
  isLocalDnsEndpoint,
  isPeerOnlyEndpoint,
  type DnsEndpoint,
  type DnsEndpointRecord,
} from "../resources/dns-endpoint.ts";
import { isGslbReference } from "../resources/owner.ts";
import { nameBytes } from "../resources/record-cost.ts";

/** The fixed cost of an entry covers the expansion of this much text. */
const includedDataBytes = 256;
/** It also covers this much for the labels and the type, which is enough for four weights. */
const includedOtherBytes = 2_048;
/**
 * The most bytes in the zone per byte of a target. Other types take 2, because a name in record data is stored twice.
 * Type bitmaps and IPv6 hints are much longer than their text.
 */
const expansionByType: ReadonlyMap<string, number> = new Map(
  Object.entries({ A: 1, AAAA: 1, TXT: 1, CSYNC: 4, HTTPS: 6, SVCB: 6 }),
);

/** Enough for a certificate with 100 names. A larger DNSEndpoint counts as static records, and so keeps its room. */
const challengeBytesMax = 256 * 1024;

/** Whether all records are ACME challenges, and fit `challengeBytesMax`. */
export function areChallenges(records: readonly DnsEndpointRecord[], bytes: number): boolean {
  return bytes > 0 && bytes <= challengeBytesMax && records.every(isChallengeRecord);
}

/** The part of a DNSEndpoint's cache demand that depends on its records. */
export function staticDemandOf(endpoint: DnsEndpoint): { staticBytes: number; isChallenge: boolean } {
  const staticBytes = staticBytesOf(endpoint);
  return { staticBytes, isChallenge: areChallenges(endpoint.spec?.endpoints ?? [], staticBytes) };
}

/** What a DNSEndpoint's records need of the budget. 0 unless they are static records that the operator serves. */
function staticBytesOf(endpoint: DnsEndpoint): number {
  const isPlanned = isGslbReference(controllerOf(endpoint)) || isPeerOnlyEndpoint(endpoint);
  if (isPlanned || !isLocalDnsEndpoint(endpoint)) return 0;
  try {
    return (endpoint.spec?.endpoints ?? []).reduce((sum, record) => sum + recordBytes(record), 0);
  } catch {
    // A CRD without a schema lets malformed objects in, which are not served.
    return 0;
  }
}

/** The peak memory of one entry of a DNSEndpoint's `spec.endpoints`. */
export function recordBytes(record: DnsEndpointRecord): number {
  const { dnsName, recordType, targets, labels, providerSpecific } = record;
  const type = canonicalType(recordType ?? "A");
  const labelKeys = Object.keys(labels ?? {});
  const propertyCount = labelKeys.length + (providerSpecific?.length ?? 0);
  // A set over the limit for one name is refused before its bitmaps are built.
  let dataBytes = Math.min((bitmapBytes(type) ?? 0) * (targets?.length ?? 0), nameBytesMax);
  for (const target of targets ?? []) dataBytes += utf8Length(target);
  dataBytes += ((expansionByType.get(type) ?? 2) - 1) * Math.max(0, dataBytes - includedDataBytes);
  // An invalid type is quoted in its refusal.
  let otherBytes = Math.max(0, labelBytes(labels) + 8 * (recordType ?? type).length - includedOtherBytes);
  // V8 stores numeric keys in an array with gaps.
  for (const key of labelKeys) if (/^\d+$/.test(key)) otherBytes += 1_024;
  // Every challenge value is kept with the result of its checks, even if it is refused. A real challenge has up to two.
  if (targets && targets.length > 2 && isChallengeRecord(record)) otherBytes += 400 * (targets.length - 2);
  return (
    1_400 +
    nameBytes(dnsName ?? "") +
    128 * (propertyCount + (targets?.length ?? 0)) +
    4 * dataBytes +
    otherBytes
  );
}

function isChallengeRecord({ dnsName, recordType }: DnsEndpointRecord): boolean {
  return (
    canonicalType(recordType ?? "A") === "TXT" && canonicalOwner(dnsName ?? "").startsWith(challengePrefix)
  );
}

/** Each weight label, and each address in a part of the answers, can become a nested record set. */
function labelBytes(labels: DnsEndpointRecord["labels"]): number {
  if (!labels) return 0;
  let bytes = 800 * countParts(labels).addresses;
  for (const key of Object.keys(labels))
    bytes += key.length + labels[key]!.length + (/^weight-/i.test(key) ? 400 : 0);
  return bytes;
}
