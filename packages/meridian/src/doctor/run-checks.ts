import { readFleet, type ReadCluster } from "@meridian/gslb";
import { canonicalName, hostNameProblem, zoneOf } from "@meridian/gslb/decide";
import { listed } from "@meridian/gslb/diagnosis";
import type { Endpoint, Runtime } from "@meridian/runtime";
import { clusterSources } from "../clusters/cluster-sources.ts";
import type { OpenedClusters } from "../clusters/open-clusters.ts";
import type { FleetFile } from "../playground/fleet-file.ts";
import { nameServerName } from "../playground/fleet-layout.ts";
import { probeCluster, type ClusterProbeOptions } from "./probe-cluster.ts";
import { runDnsChecks } from "./run-dns-checks.ts";
import type { HostProbeOptions } from "./probe-host.ts";
import { checkCluster } from "./check-cluster.ts";
import { checkFleet, checkProbes, withKnownCauses } from "./check-fleet.ts";
import { checkPeers } from "./check-peers.ts";
import { buildReport, type Report } from "./report.ts";
import { clusterChecks, dnsChecks, error, skipped, type Result } from "./results.ts";
import type { ZoneMember } from "./probe-zone.ts";

export interface DoctorRequest {
  readonly probeOptions: HostProbeOptions & ClusterProbeOptions;
  /** Empty for all zones of the clusters. */
  readonly zones: readonly string[];
  /** Empty for the clusters' hosts. */
  readonly hosts: readonly string[];
  readonly port: number | undefined;
  readonly servers: readonly Endpoint[];
  readonly resolvers: readonly Endpoint[];
}

/** Keeps a run short, and its queries below the servers' rate limit. */
const hostsMax = 100;

/** Runs the checks that need only DNS. */
export async function runZoneChecks(request: DoctorRequest): Promise<Report> {
  const { probeOptions, zones, hosts, servers, resolvers, port } = request;
  const { results, nameServers } = await runDnsChecks(
    probeOptions,
    zones.map((zone) => ({ zone, servers, resolvers, port, members: [] })),
    hosts,
  );
  return buildReport(
    [
      ...results,
      ...(hosts.length > 0 ? [] : skipped(["hosts", "answers"], "no --host was given")),
      ...skipped(clusterChecks, "no --context was given"),
    ],
    { zones: zones.length, nameServers, hosts: hosts.length, clusters: 0 },
  );
}

/** Reads the clusters, and runs all checks. */
export async function runFleetChecks(
  runtime: Runtime,
  opened: OpenedClusters,
  request: DoctorRequest,
): Promise<Report> {
  const { probeOptions, resolvers } = request;
  const { playground } = opened;
  const view = await readFleet(runtime, clusterSources(opened), { timeoutMs: probeOptions.deadlineMs });
  const fleet = view.fleet();
  const failed = fleet.clusters.filter(({ state }) => state === "failed").map(({ name }) => name);
  const clusters = view.clusters().filter(({ name }) => !failed.includes(name));

  const served = zonesOf(clusters, playground);
  // A cluster that cannot be read, or that reports no zones, may serve any zone.
  const knowsAllZones =
    clusters.length > 0 &&
    !fleet.problems.some(({ reason }) => reason === "ClusterUnreadable") &&
    clusters.every((cluster) => zonesOf([cluster], playground).length > 0);
  const unserved = request.zones.filter((zone) => knowsAllZones && !served.includes(zone));
  const zones = request.zones.length > 0 ? request.zones.filter((zone) => !unserved.includes(zone)) : served;
  const servers =
    request.servers.length > 0 || playground === undefined ? request.servers : [playground.parent.dns];
  const port = request.port ?? playground?.clusters[0]?.dns.port;
  const targets = zones.map((zone) => ({
    zone,
    servers,
    resolvers,
    port,
    members: membersOf(zone, clusters, playground).map((member) => ({
      ...member,
      isDrained: fleet.drains.some(({ cluster, nameServer }) => nameServer && cluster === member.cluster),
    })),
  }));
  // Rows come worst first, so the hosts whose records differ are among those queried.
  const known = view
    .rows()
    .map(({ host }) => host)
    .filter((host) => zoneOf(host, zones) !== undefined);
  const hosts = request.hosts.length > 0 ? request.hosts : known.slice(0, hostsMax);

  const contextOf = ({ name }: ReadCluster): string | undefined =>
    playground === undefined
      ? (fleet.clusters.find((each) => each.name === name)?.contexts[0] ?? name)
      : undefined;
  const [dns, probes] = await Promise.all([
    runDnsChecks(probeOptions, targets, hosts),
    Promise.all(
      clusters.map((cluster) => probeCluster(probeOptions, { ...cluster, context: contextOf(cluster) })),
    ),
  ]);
  const gaps = unserved.flatMap((zone) => unservedZone(zone, served));
  if (zones.length === 0 && unserved.length === 0)
    gaps.push(...skipped(dnsChecks, "no zone was found in the clusters; specify --zone"));
  if (request.hosts.length === 0 && known.length > hostsMax) {
    const reason = `queried ${hostsMax} of ${known.length} hosts, those with problems first; choose others with --host`;
    gaps.push(...skipped(["answers"], reason));
  }
  return buildReport(
    [
      ...withKnownCauses(dns.results, fleet, view.rows()),
      ...gaps,
      ...probes.flatMap(checkCluster),
      ...checkPeers(probes),
      ...checkFleet(fleet, dns.results),
      ...checkProbes(view.rows()),
    ],
    { zones: zones.length, nameServers: dns.nameServers, hosts: hosts.length, clusters: probes.length },
  );
}

function unservedZone(zone: string, served: readonly string[]): readonly Result[] {
  return [
    error("delegation", {
      object: zone,
      message: `none of the given clusters serves this zone; they serve ${listed(served)}`,
      remedy:
        "Check --zone and --context, or add the zone to k8gb.dnsZones. To check only DNS, use --zone without clusters.",
    }),
    ...skipped(dnsChecks, "no cluster serves it", { object: zone, causedBy: ["delegation"] }),
  ];
}

function zonesOf(clusters: readonly ReadCluster[], playground: FleetFile | undefined): readonly string[] {
  const zones = clusters.flatMap(({ published, zoneDelegations }) =>
    published === undefined
      ? zoneDelegations.flatMap(({ spec }) => spec?.loadBalancedZone ?? [])
      : published.zones.map(({ zone }) => zone),
  );
  return [...new Set([...zones, ...(playground === undefined ? [] : [playground.zone])].map(canonicalName))]
    .filter((zone) => hostNameProblem(zone) === undefined)
    .sort();
}

function membersOf(
  zone: string,
  clusters: readonly ReadCluster[],
  playground: FleetFile | undefined,
): readonly ZoneMember[] {
  // The playground's file also covers a cluster that is down.
  if (playground?.zone === zone)
    return playground.clusters.map(({ name, geoTag, dns }) => ({
      cluster: name,
      nameServer: nameServerName(geoTag),
      addresses: [dns.address],
      endpoint: dns,
    }));
  return clusters.flatMap(({ name, published }) =>
    (published?.zones ?? [])
      .filter((served) => served.zone === zone)
      .map(({ nameServer, addresses }) => ({
        cluster: name,
        nameServer,
        addresses,
        endpoint: playground?.clusters.find(({ geoTag }) => geoTag === name)?.dns,
      })),
  );
}
