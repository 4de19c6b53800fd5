import { internalLabel, sharesLabel } from "../decide/answer-labels.ts";
import { strategyKind } from "../policy/strategy-table.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import { canonicalType } from "./canonical-text.ts";

/** A name is built in one step. This limits its A records, its AAAA records, and all its other records together. */
export const nameBytesMax = 400_000;
/** What a target or a label costs apart from its text. */
export const itemBytes = 32;
const bitmapTypes = ["WKS", "NXT"].map(canonicalType);

/** Estimates the work of building a record set, in bytes of text. */
export function expandedBytes(
  type: string,
  { targets, labels }: Pick<DnsEndpointRecord, "targets" | "labels">,
): number {
  let bytes = 0;
  for (const target of targets ?? []) bytes += (bitmapBytes(type) ?? itemBytes) + escapedLength(target);
  if (!labels || (type !== "A" && type !== "AAAA")) return bytes;
  const keys = Object.keys(labels);
  const { parts, addresses } = countParts(labels);
  // Each part is a record set of its own, to which all weight labels apply.
  for (const key of keys) bytes += (1 + parts) * (itemBytes + key.length);
  bytes += 4 * itemBytes * (parts + addresses);
  if (!strategyKind(labels["strategy"]?.toLowerCase())?.usesLocation) return bytes;
  // Each weight group has a bitmap of all addresses.
  const groups = new Set(keys.map((key) => key.replace(/-\d+(-\d+)$/, "$1")));
  return bytes + (groups.size * ((targets?.length ?? 0) + addresses)) / 8;
}

/** One number in a WKS or NXT record can take a bitmap of 8 KiB. `undefined` for other types. */
export function bitmapBytes(type: string): number | undefined {
  return bitmapTypes.includes(type) ? 8_192 : undefined;
}

/** In presentation format, each byte that is not printable ASCII takes four characters. */
function escapedLength(text: string): number {
  if (!/[^ -~]/.test(text)) return text.length;
  let length = 0;
  for (const byte of Buffer.from(text)) length += byte < 0x20 || byte > 0x7e ? 4 : 1;
  return length;
}

/** Upper bounds for what `partsIn` finds in the labels, without allocating it. */
export function countParts(labels: DnsEndpointRecord["labels"]): { parts: number; addresses: number } {
  let [parts, commas] = [0, 0];
  for (const text of [labels?.[sharesLabel], labels?.[internalLabel]]) {
    if (!text) continue;
    parts += 1;
    for (let at = 0; at < text.length; at += 1)
      if (text[at] === " ") parts += 1;
      else if (text[at] === ",") commas += 1;
  }
  return { parts, addresses: parts + commas };
}
