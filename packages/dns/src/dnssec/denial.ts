import { concatenate } from "../message/octets.ts";
import { composeTypeBitmap } from "../message/rdata-field.ts";
import { nameOctetsMax, type Name } from "../name/name.ts";

const labelOctetsMax = 63;

/**
 * Returns the immediate successor of a name in canonical order (RFC 4034 §6.1), so that an NSEC record covers only its
 * owner (RFC 4470). This is `\000.name`, or the successor from RFC 4471 §3.1.2 if that would be too long. The name must
 * be in lower case and below an origin that leaves room for a successor.
 */
export function successorName(name: Name): Name {
  if (name.length + 2 <= nameOctetsMax) return Uint8Array.of(1, 0, ...name);
  const labelOctets = name[0]!;
  if (name.length < nameOctetsMax && labelOctets < labelOctetsMax) {
    return Uint8Array.of(
      labelOctets + 1,
      ...name.subarray(1, 1 + labelOctets),
      0,
      ...name.subarray(1 + labelOctets),
    );
  }
  return incrementLabel(name);
}

/** Increments the first label. If it is already at its maximum, drops it and increments the next. */
function incrementLabel(name: Name): Name {
  let length = name[0]!;
  while (length > 0 && name[length] === 0xff) length--;
  const rest = name.subarray(name[0]! + 1);
  if (length === 0) return incrementLabel(rest);
  const label = name.slice(0, length + 1);
  label[0] = length;
  // Canonical names have no upper-case letters, so "[" follows "@".
  label[length] = label[length] === 0x40 ? 0x5b : label[length]! + 1;
  return Uint8Array.of(...label, ...rest);
}

/** Builds NSEC RDATA (RFC 4034 §4.1) that lists the types at `owner` and covers no other name. */
export function composeNsec(owner: Name, types: Iterable<number>): Uint8Array {
  return concatenate([successorName(owner), new Uint8Array(composeTypeBitmap(types))]);
}
