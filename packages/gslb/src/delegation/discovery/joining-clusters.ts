import type { DnsClient } from "@meridian/dns";
import type { Endpoint } from "@meridian/runtime";
import { canonicalName } from "../../decide/dns-name.ts";
import { ChildAbort } from "../../tasks/child-abort.ts";

/** A cluster that may join. */
export interface JoiningCluster {
  readonly geoTag: string;
  /** The name of its DNS server. */
  readonly name: string;
  /** The endpoints of that server. */
  readonly servers: readonly Endpoint[];
}

/**
 * The geo tags of the clusters whose server is authoritative for the zone and lists itself in the NS set. The second
 * test is needed because a wildcard in the parent may lead to another cluster's server, which is authoritative too.
 */
export async function authoritativeClusters(
  loadBalancedZone: string,
  clusters: readonly JoiningCluster[],
  of: {
    readonly dnsClient: Pick<DnsClient, "query">;
    readonly deadlineMs: number;
    readonly signal: AbortSignal;
  },
): Promise<readonly string[]> {
  const zone = canonicalName(loadBalancedZone);
  using abort = new ChildAbort(of.signal);
  const found = await Promise.all(
    clusters.map(async ({ geoTag, name, servers }) => {
      if (servers.length === 0) return [];
      const { deadlineMs, dnsClient } = of;
      const verdict = await dnsClient.query({
        name: zone,
        type: "NS",
        servers,
        deadlineMs,
        signal: abort.signal,
      });
      const listsItself =
        verdict.state === "answered" &&
        verdict.authoritative &&
        verdict.records.some(
          (record) =>
            record.type === "NS" &&
            canonicalName(record.name) === zone &&
            canonicalName(record.data) === canonicalName(name),
        );
      return listsItself ? [geoTag] : [];
    }),
  );
  return found.flat();
}
