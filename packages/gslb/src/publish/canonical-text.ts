import { foldNameText, foldTypeText, isTypeText } from "@meridian/dns";
import { canonicalName } from "../names/dns-name.ts";
import { shortenMiddle } from "../text/short-text.ts";

/**
 * Longer text is invalid, and is shortened before it becomes a key. V8 hashes very long strings by their length alone, so they
 * would all collide.
 */
const lengthMax = 2_000;
/** Names without escapes, which can vary only in case and the final dot. Nearly all names match. */
const plainName = /^(?:[\w*-]+\.)*[\w*-]+\.?$/;

/**
 * Normalises a name the way the DNS server does, resolving escapes (RFC 1035 §5.1), so that both agree on which
 * spellings are the same name. An invalid name is returned unchanged, for the server to reject.
 */
export function canonicalOwner(text: string): string {
  if (text.length > lengthMax) return canonicalName(shortenMiddle(text));
  if (plainName.test(text)) return canonicalName(text);
  try {
    return foldNameText(text);
  } catch {
    return text;
  }
}

/** Normalises a record type: `TYPE1` (RFC 3597 §5) becomes `A`. */
export function canonicalType(text: string): string {
  if (text.length > lengthMax) return shortenMiddle(text);
  // An exception for each of thousands of unknown types would be slow.
  return isTypeText(text) ? foldTypeText(text) : text.toUpperCase();
}
