/* Estimates of the peak memory that a peer's data takes, in bytes. */

import type { WireRecord } from "@meridian/dns";
import { labelCount } from "../resources/record-cost.ts";

/** WKS, NXT, NSEC, NSEC3 and CSYNC, in which each bit of a bitmap becomes a word of text. */
const bitmapTypes: ReadonlySet<number> = new Set([11, 30, 47, 50, 62]);
/** A, SOA, TXT and AAAA, whose record sets are included in the cost of a name. */
const usualTypes: ReadonlySet<number> = new Set([1, 6, 16, 28]);

/** The records of one message of a transfer, while they are buffered and then converted to text. */
export function receivedBytes(records: readonly WireRecord[]): number {
  let bytes = 0;
  let previous: WireRecord | undefined;
  for (const record of records) {
    const { owner, type, rdata } = record;
    if (previous === undefined || !usualTypes.has(type) || Buffer.compare(owner, previous.owner) !== 0)
      bytes += 2_048 + 8 * owner.length;
    bytes += 512 + (bitmapTypes.has(type) ? 100 : 8) * rdata.length;
    previous = record;
  }
  return bytes;
}

/**
 * A declared host: its plan, its stored endpoints and its names, which can be indexed under each
 * ancestor. A host that has a local Gslb costs less, but that can change without a transfer.
 */
export function hostBytes(host: string): number {
  return 6_144 + 2 * labelCount(host) * (64 + host.length);
}

/** A host with its addresses and its policy. */
export function hostRecordsBytes(
  host: string,
  records:
    Readonly<Record<"A" | "AAAA", readonly string[]> & { policyText?: string | undefined }> | undefined,
): number {
  if (records === undefined) return 0;
  const { A, AAAA, policyText = "" } = records;
  return hostBytes(host) + 256 * (A.length + AAAA.length) + 4 * policyText.length;
}

/** A report or another TXT record that does not declare a host. */
export function textBytes(text: string | undefined): number {
  return text === undefined ? 0 : 1_024 + 4 * text.length;
}
