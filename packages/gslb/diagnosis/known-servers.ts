import { formatEndpoint } from "@meridian/runtime";
import { canonicalName } from "../src/names/dns-name.ts";
import { defaultNameServerPrefix, geoTagOfNameServer } from "../src/names/zone-names.ts";
import { groupBy } from "../src/text/group-by.ts";
import type { ClusterFacts } from "./cluster-facts.ts";
import type { Cluster } from "./fleet-model.ts";

const dnsPort = 53;

/** One cluster's DNS servers for one zone, as `address:port`. */
interface KnownServers {
  readonly geoTag: string;
  readonly zone: string;
  readonly servers: readonly string[];
  /** Peers know the port that they query. Glue records have none. */
  readonly hasPort: boolean;
}

/** The DNS servers that a cluster knows of, including its own. */
export function knownServers({ name, published, zoneDelegations }: ClusterFacts): readonly KnownServers[] {
  const glue = (geoTag: string, zone: string, addresses: readonly string[]): KnownServers => {
    const servers = addresses.map((address) => formatEndpoint({ address, port: dnsPort }));
    return { geoTag, zone, servers, hasPort: false };
  };
  if (published !== undefined)
    return published.zones.flatMap(({ zone, addresses, peers }) => [
      glue(name, zone, addresses),
      ...peers.map(({ geoTag, servers }) => ({ geoTag, zone, servers, hasPort: servers.length > 0 })),
    ]);
  return zoneDelegations.flatMap(({ spec, status }) =>
    (status?.dnsServers ?? []).flatMap(({ name: nameServer, address }) => {
      // With another GLUEA_PREFIX, the geo tag cannot be told from the name.
      const geoTag =
        spec &&
        nameServer.startsWith(defaultNameServerPrefix) &&
        geoTagOfNameServer(spec, nameServer, defaultNameServerPrefix);
      return spec && geoTag ? [glue(geoTag, canonicalName(spec.loadBalancedZone), [address])] : [];
    }),
  );
}

/** Merges what is known about one cluster's servers. Those with a known port replace those from glue records. */
export function serversByZone(known: readonly KnownServers[]): Cluster["zones"] {
  return groupBy(known, ({ zone }) => zone).map((group) => {
    const best = group.some(({ hasPort }) => hasPort) ? group.filter(({ hasPort }) => hasPort) : group;
    return { zone: group[0].zone, servers: [...new Set(best.flatMap(({ servers }) => servers))] };
  });
}
