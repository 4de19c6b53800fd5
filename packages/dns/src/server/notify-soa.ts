import { headerOctets } from "../message/header.ts";
import { OctetReader } from "../message/octets.ts";
import { typeSoa } from "../message/type-numbers.ts";
import { readName } from "../message/wire-name.ts";
import { foldName, nameToText } from "../name/name.ts";

/**
 * Reads the zone name of a NOTIFY and, unless `answersAt` is negative, the SOA at that offset (RFC 1996 §3.7). The SOA
 * is only advisory, so it is ignored if it is malformed or has another owner.
 */
export function readNotifySoa(
  message: Uint8Array,
  answersAt: number,
): {
  readonly zone: string;
  readonly soa?: { readonly serial: number; readonly mname: string; readonly refresh: number };
} {
  const zone = nameToText(foldName(readName(new OctetReader(message, headerOctets))));
  if (answersAt < 0) return { zone };
  try {
    const reader = new OctetReader(message, answersAt);
    const owner = nameToText(foldName(readName(reader)));
    const type = reader.uint16();
    // Skip CLASS, TTL and RDLENGTH.
    reader.take(8);
    if (type !== typeSoa || owner !== zone) return { zone };
    const mname = nameToText(foldName(readName(reader)));
    readName(reader);
    return { zone, soa: { serial: reader.uint32(), mname, refresh: reader.uint32() } };
  } catch {
    return { zone };
  }
}
