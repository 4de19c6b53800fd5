import { splitList } from "@meridian/runtime";
import { canonicalName } from "../decide/dns-name.ts";
import { zonePairProblem } from "../decide/zone-names.ts";
import type { EnvironmentReader } from "./environment-reader.ts";

/** A zone to create a ZoneDelegation for at the start. */
export interface ConfiguredZone {
  readonly loadBalancedZone: string;
  readonly parentZone: string;
  readonly negativeTtlSeconds: number;
}

const example = "example.com:cloud.example.com:30";

/**
 * Reads `DNS_ZONES`: `parent:zone:negative TTL`, joined by `;`. Names are returned in canonical form.
 *
 * @param of every cluster's geo tag and the prefix of name servers' names, whose lengths are checked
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
    const isTwice = zones.some(
      (each) => canonicalName(each.loadBalancedZone) === canonicalName(loadBalancedZone),
    );
    const problem = isTwice ? `${loadBalancedZone} is listed twice` : zonePairProblem(zone, of);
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
