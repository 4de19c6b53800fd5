import { canonicalName } from "../names/dns-name.ts";
import { zonePairProblem, type ZonePair } from "../names/zone-names.ts";
import type { ZoneDelegation } from "../resources/zone-delegation.ts";

/**
 * The annotation that lists the delegations written for a ZoneDelegation, as `parent:zone` separated by `;`. An entry
 * is added before the delegation is written and removed after it is withdrawn. Renaming a zone or its parent therefore
 * leaves no records behind, even if the operator was not running.
 */
export const delegatedAnnotation = "meridian/delegated";

/** Parses the annotation, oldest entry first. Invalid entries are skipped. */
export function delegatedPairs(zone: ZoneDelegation): readonly ZonePair[] {
  const text = zone.metadata.annotations?.[delegatedAnnotation] ?? "";
  return text.split(";").flatMap((entry) => {
    const [parentZone = "", loadBalancedZone = "", ...rest] = entry.split(":");
    const pair = { parentZone, loadBalancedZone };
    return rest.length > 0 || zonePairProblem(pair, { geoTags: [], prefix: "" }) !== undefined ? [] : [pair];
  });
}

/** Formats the annotation's value, or returns `undefined` for an empty list. */
export function delegatedText(pairs: readonly ZonePair[]): string | undefined {
  return pairs.length === 0 ? undefined : [...new Set(pairs.map(pairKey))].join(";");
}

export function samePair(a: ZonePair, b: ZonePair): boolean {
  return pairKey(a) === pairKey(b);
}

export function pairKey({ parentZone, loadBalancedZone }: ZonePair): string {
  return `${canonicalName(parentZone)}:${canonicalName(loadBalancedZone)}`;
}
