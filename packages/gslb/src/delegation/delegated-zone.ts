import type { OperatorConfig } from "../config/operator-config.ts";
import { splitFamilies } from "../names/address-family.ts";
import { canonicalName } from "../names/dns-name.ts";
import { geoTagsOfNameServers, nameServerName, type ZonePair } from "../names/zone-names.ts";
import type { DnsServerEntry } from "../resources/zone-delegation.ts";
import { addressesOf, type ServerLookup } from "./discovery/dns-server-entries.ts";
import type { OwnAddresses } from "./discovery/own-dns-addresses.ts";
import type { DelegatedZone } from "./providers/delegation-provider.ts";

/** The result of looking up the DNS servers of a zone's clusters. */
export interface FoundFleet {
  readonly own: OwnAddresses;
  /** By geo tag. */
  readonly lookups: ReadonlyMap<string, ServerLookup>;
  /** The resulting addresses, including the previous ones of clusters whose lookup failed. */
  readonly entries: readonly DnsServerEntry[];
}

export interface DelegatedZoneFacts extends FoundFleet {
  readonly config: Pick<OperatorConfig, "geoTag" | "nameServerPrefix" | "nameServerTtlSeconds">;
  readonly peerGeoTags: readonly string[];
  readonly isNameServerShared: boolean;
  /** The geo tags whose name server is drained. */
  readonly drained: readonly string[];
}

/** The delegation to write or withdraw: this cluster's server and every peer that has an address. */
export function delegatedZone(pair: ZonePair, facts: DelegatedZoneFacts): DelegatedZone {
  const { config, own, entries, peerGeoTags, isNameServerShared, drained } = facts;
  const nameOf = (tag: string): string => canonicalName(nameServerName(pair, tag, config.nameServerPrefix));
  const ownNameServer = nameOf(config.geoTag);
  const present = peerGeoTags.map(nameOf).filter((name) => addressesOf(name, entries).length > 0);
  const all = [...new Set([ownNameServer, ...present])].sort();
  const undrained = all.filter((name) => !drained.map(nameOf).includes(name));
  const drainedPeers = present.filter((name) => !undrained.includes(name));
  return {
    loadBalancedZone: canonicalName(pair.loadBalancedZone),
    parentZone: canonicalName(pair.parentZone),
    ttlSeconds: config.nameServerTtlSeconds,
    ownNameServer,
    ownAddresses: splitFamilies(own.addresses ?? []).targets,
    ...(own.unknownFamily === undefined ? {} : { unknownFamily: own.unknownFamily }),
    nameServers: undrained.length > 0 ? undrained : [ownNameServer],
    ...(drained.includes(config.geoTag) && { isDrained: true }),
    ...(drainedPeers.length > 0 && { drainedPeers }),
    isLast: isLastOf(facts),
    isNameServerShared,
  };
}

/**
 * Whether this is the last cluster. A failed lookup does not prove that a peer is gone, and assuming so could remove
 * the delegation for all clusters.
 */
function isLastOf({ lookups, entries }: Pick<FoundFleet, "lookups" | "entries">): boolean {
  return [...lookups.values()].every(
    (lookup) =>
      !("failed" in lookup) &&
      lookup.addresses.length === 0 &&
      addressesOf(lookup.name, entries).length === 0,
  );
}

/** The geo tags of the looked-up clusters that have an address, including a previous one if the lookup failed. */
export function geoTagsWithAddress(
  pair: ZonePair,
  prefix: string,
  found: Pick<FoundFleet, "lookups" | "entries">,
): readonly string[] {
  const names = found.entries.map(({ name }) => name);
  const present = new Set(geoTagsOfNameServers(pair, names, prefix));
  return [...found.lookups.keys()].filter((tag) => present.has(canonicalName(tag)));
}
