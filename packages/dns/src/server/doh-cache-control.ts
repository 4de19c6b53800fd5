import { headerOctets, rcode } from "../message/header.ts";
import { readUint16 } from "../message/octets.ts";
import { typeOpt, typeSoa } from "../message/type-numbers.ts";
import { skipName } from "../message/wire-name.ts";

/**
 * Returns the Cache-Control header for one of our responses (RFC 8484 §5.1). `max-age` is the lowest TTL in the answer
 * section or, if that is empty, the TTL of the SOA, which is already the negative TTL. Errors are not cached.
 */
export function cacheControlOf(message: Uint8Array): string {
  const code = message[3]! & 15;
  if (code !== rcode.noError && code !== rcode.nxDomain) return "no-store";
  const answers = readUint16(message, 6);
  const authority = readUint16(message, 8);
  let at = headerOctets;
  for (let index = readUint16(message, 4); index > 0; index--) at = skipName(message, at) + 4;
  let least = Infinity;
  for (let index = 0; index < answers + authority; index++) {
    at = skipName(message, at);
    if (at + 10 > message.length) break;
    const type = (message[at]! << 8) | message[at + 1]!;
    const counts = index < answers ? type !== typeOpt : answers === 0 && type === typeSoa;
    if (counts) least = Math.min(least, readTtl(message, at + 4));
    at += 10 + readUint16(message, at + 8);
  }
  return least === Infinity ? "no-store" : `max-age=${least}`;
}

/** A TTL with its sign bit set is 0 (RFC 2181 §8). */
function readTtl(message: Uint8Array, at: number): number {
  const ttl = (readUint16(message, at) * 0x10000 + readUint16(message, at + 2)) >>> 0;
  return ttl > 0x7fffffff ? 0 : ttl;
}
