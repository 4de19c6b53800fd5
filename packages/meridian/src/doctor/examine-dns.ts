import { balancedHostProblem, zoneOf } from "@meridian/gslb/decide";
import { gatherHostFacts, type HostQueries } from "./host-facts.ts";
import { judgeDelegation } from "./judge-delegation.ts";
import { judgeHost } from "./judge-host.ts";
import { judgeNameServers } from "./judge-name-servers.ts";
import { servingServers } from "./name-server.ts";
import { error, skipped, type Result } from "./results.ts";
import { gatherZoneFacts, type ZoneTarget } from "./zone-facts.ts";

/** Runs the DNS checks for all zones and hosts in parallel. Also returns how many name servers were found. */
export async function examineDns(
  queries: HostQueries,
  targets: readonly ZoneTarget[],
  hosts: readonly string[],
): Promise<{ readonly results: readonly Result[]; readonly nameServers: number }> {
  const zones = targets.map(({ zone }) => zone);
  const examined = await Promise.all(
    targets.map(async (target) => {
      const { zone } = target;
      const facts = await gatherZoneFacts(queries, target);
      const servers = servingServers(facts);
      const judged = await Promise.all(
        hosts
          .filter((host) => zoneOf(host, zones) === zone)
          .map(async (host) => {
            const problem = balancedHostProblem(host, zone);
            if (problem !== undefined)
              return [error("hosts", { object: host, message: problem, remedy: "Rename the host." })];
            if (servers.length === 0)
              return (["hosts", "answers"] as const).map((check) =>
                skipped(check, "no name server answers", zone),
              );
            return judgeHost(await gatherHostFacts(queries, { host, zone, servers }));
          }),
      );
      return { facts, results: [...judgeDelegation(facts), ...judgeNameServers(facts), ...judged.flat()] };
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
    results: [...examined.flatMap(({ results }) => results), ...outside],
    nameServers: examined.reduce((sum, { facts }) => sum + facts.nameServers.length, 0),
  };
}
