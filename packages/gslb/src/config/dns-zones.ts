import { splitList } from "@meridian/runtime";
import { canonicalName } from "../names/dns-name.ts";
import { zonePairProblem } from "../names/zone-names.ts";
import type { EnvironmentReader } from "./environment-reader.ts";

/** A zone for which the operator creates a ZoneDelegation at startup. */
export interface ConfiguredZone {
  readonly loadBalancedZone: string;
  readonly parentZone: string;
  readonly negativeTtlSeconds: number;
}

const example = "example.com:cloud.example.com:30";

/**
 * Parses `DNS_ZONES`: `parent:zone:negativeTTL` entries separated by `;`. Names are returned in canonical form.
 *
 * @param of the geo tags of all clusters and the name server prefix, used to check the length of name server names
 */
export function parseDnsZones(
  reader: EnvironmentReader,
  of: { readonly geoTags: readonly string[]; readonly prefix: string },
): readonly ConfiguredZone[] {
  const zones: ConfiguredZone[] = [];
  for (const entry of splitList(reader.text("DNS_ZONES"), ";")) {
    const parts = entry.split(":").map((part) => part.trim());
    const [parentZone = "", loadBalancedZone = "", ttl = ""] = parts;
    if (parts.length !== 3 || !/^\d+$/.test(ttl)) {
      reader.refuse(
        "DNS_ZONES",
        `be a list of parent:zone:negativeTTL separated by ";", for example ${example};example.org:cloud.example.org:30`,
        entry,
      );
      continue;
    }
    const zone = { loadBalancedZone, parentZone, negativeTtlSeconds: Number(ttl) };
    const isDuplicate = zones.some(
      (each) => canonicalName(each.loadBalancedZone) === canonicalName(loadBalancedZone),
    );
    const problem = isDuplicate ? `${loadBalancedZone} is listed twice` : zonePairProblem(zone, of);
    if (problem === undefined)
      zones.push({
        ...zone,
        loadBalancedZone: canonicalName(loadBalancedZone),
        parentZone: canonicalName(parentZone),
      });
    else reader.refuse("DNS_ZONES", `list valid zones: ${problem}`, entry);
  }
  return zones;
}

/**
 * Spells each zone as its existing ZoneDelegation does, which may be with capitals or a trailing dot. The CRD compares
 * `parentZone` with the end of `loadBalancedZone` literally, so an update in another spelling would be rejected.
 */
export function withStoredSpelling(
  zones: readonly ConfiguredZone[],
  storedNames: readonly string[],
): readonly ConfiguredZone[] {
  return zones.map((zone) => {
    const stored = storedNames.find((name) => canonicalName(name) === zone.loadBalancedZone);
    if (stored === undefined) return zone;
    const parentZone = stored.slice(zone.loadBalancedZone.length - canonicalName(zone.parentZone).length);
    return { ...zone, loadBalancedZone: stored, parentZone };
  });
}
