import { unsliced } from "@meridian/runtime/internal";
import { isGeoTag } from "../names/geo-tag.ts";
import { shortText } from "../text/short-text.ts";

/** Keeps the policy that is published for each host small. */
export const listItemsMax = 64;

/** A TXT string holds at most 255 octets, including its key. */
export const txtValueLengthMax = 200;

/** Splits at commas and whitespace. Brackets, quotes and dashes are dropped, so a YAML or JSON list in a string works. */
export function listOf(text: string): readonly string[] | undefined {
  const items = text
    .replaceAll(/["']/g, "")
    .split(/[\s,[\]{}]+/)
    .filter((item) => item !== "" && item !== "-");
  return items.length === 0 || items.length > listItemsMax ? undefined : items.map(unsliced);
}

export function areDistinctTags(tags: readonly string[]): boolean {
  return tags.every(isGeoTag) && new Set(tags.map((tag) => tag.toLowerCase())).size === tags.length;
}

/** Truncates a geo tag that is too long to be published. The result is still too long to publish, and matches no cluster. */
export function shortTag(text: string): string {
  return shortText(text, txtValueLengthMax);
}

/** Escapes a geo tag for a TXT string. The spec may hold any text. */
export function encodeTag(text: string): string {
  const value = encodeURIComponent(text);
  return value.length > txtValueLengthMax ? "" : value;
}

export function decodeTag(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return "";
  }
}
