import type { DnsAnswer } from "@meridian/console";
import type { DnsClient } from "@meridian/dns";
import { endpointFromText } from "@meridian/dns/service/node";
import { zoneOf } from "@meridian/gslb/decide";
import type { Cluster } from "@meridian/gslb/diagnosis";
import { formatEndpoint, type Endpoint } from "@meridian/runtime";
import type { FleetFile } from "../playground/fleet-file.ts";
import { describeVerdict, queryAddresses } from "../playground/probe.ts";

export interface ClusterQuery {
  readonly host: string;
  readonly type: "A" | "AAAA";
  /** An address or a CIDR, sent as EDNS Client Subnet. */
  readonly clientAddress?: string | undefined;
}

/** The DNS server that a cluster publishes for the host's zone. Published addresses lack the playground's ports. */
export function dnsServerOf(
  { name, zones }: Pick<Cluster, "name" | "zones">,
  host: string,
  playground?: FleetFile,
): Endpoint | undefined {
  if (playground !== undefined) return playground.clusters.find(({ geoTag }) => geoTag === name)?.dns;
  const zone = zoneOf(
    host,
    zones.map((each) => each.zone),
  );
  const [server] = zones.find((each) => each.zone === zone)?.servers ?? [];
  return server === undefined ? undefined : endpointFromText(server);
}

/** Queries a cluster's DNS server for at most 2 s. A failure is an outcome, because this machine may have no route. */
export async function queryCluster(
  client: DnsClient,
  server: Endpoint | undefined,
  { host, type, clientAddress }: ClusterQuery,
): Promise<Omit<DnsAnswer, "cluster">> {
  if (server === undefined) return { outcome: "no DNS address is known for the host's zone", addresses: [] };
  const { verdict, addresses } = await queryAddresses(client, { server, name: host, type, clientAddress });
  const answered = verdict.state === "answered" ? verdict : undefined;
  const [record] = answered?.records ?? [];
  return {
    server: formatEndpoint(server),
    outcome: describeVerdict(verdict),
    addresses,
    ...(verdict.state === "unreachable" && { timedOut: true }),
    ...(record && { ttl: record.ttl }),
    ...(answered?.subnetScope !== undefined && { scope: answered.subnetScope }),
  };
}
