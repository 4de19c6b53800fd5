import { balancedHostProblem, zoneOf } from "@meridian/gslb/decide";
import { probeHost, type HostProbeOptions } from "./probe-host.ts";
import { checkDelegation } from "./check-delegation.ts";
import { checkHost } from "./check-host.ts";
import { checkNameServers } from "./check-name-servers.ts";
import { servingServers } from "./name-server.ts";
import { error, skipped, type Result } from "./results.ts";
import { probeZone, type ZoneProbe, type ZoneTarget } from "./probe-zone.ts";

/** Runs the DNS checks for all zones and hosts in parallel. Also returns how many name servers were found. */
export async function runDnsChecks(
  options: HostProbeOptions,
  targets: readonly ZoneTarget[],
  hosts: readonly string[],
): Promise<{ readonly results: readonly Result[]; readonly nameServers: number }> {
  const zones = targets.map(({ zone }) => zone);
  const checked = await Promise.all(
    targets.map(async (target) => {
      const { zone } = target;
      const probe = await probeZone(options, target);
      const servers = servingServers(probe);
      const ofHosts = await Promise.all(
        hosts
          .filter((host) => zoneOf(host, zones) === zone)
          .map(async (host) => {
            const problem = balancedHostProblem(host, zone);
            if (problem !== undefined)
              return [error("hosts", { object: host, message: problem, remedy: "Rename the host." })];
            if (servers.length === 0)
              return skipped(["hosts", "answers"], "no name server answers", {
                object: zone,
                causedBy: ["delegation", "name-servers"],
              });
            return checkHost(await probeHost(options, { host, zone, servers }));
          }),
      );
      return { probe, results: [...checkZone(probe), ...ofHosts.flat()] };
    }),
  );
  const outside = hosts
    .filter((host) => zones.length > 0 && zoneOf(host, zones) === undefined)
    .map((host) =>
      error("hosts", {
        object: host,
        message: `is outside every load-balanced zone (${zones.join(", ")})`,
        remedy:
          "Use a name in one of these zones and point a CNAME record at it, or add its zone to k8gb.dnsZones.",
      }),
    );
  return {
    results: [...checked.flatMap(({ results }) => results), ...outside],
    nameServers: checked.reduce((sum, { probe }) => sum + countNameServers(probe), 0),
  };
}

/** A name server with several addresses counts once. */
function countNameServers({ nameServers }: ZoneProbe): number {
  return new Set(nameServers.map((server) => server.name ?? server)).size;
}

function checkZone(probe: ZoneProbe): readonly Result[] {
  const results = [...checkDelegation(probe), ...checkNameServers(probe)];
  if (servingServers(probe).length > 0 || results.some(({ status }) => status === "error")) return results;
  // Nothing is known about the zone, so exit code 0 would mislead a script.
  return [
    ...results,
    error("name-servers", {
      object: probe.target.zone,
      message: "none of its name servers could be queried from this machine",
      remedy:
        "Add a resolver or a cluster's DNS server with --server. For IPv6 addresses, use a machine with IPv6.",
    }),
  ];
}
