import {
  explainDifference,
  hostAnswer,
  isNxdomain,
  type ClusterAnswer,
} from "../src/agreement/host-answer.ts";
import type { Difference } from "../src/decide/difference.ts";
import { noTargets } from "../src/names/address-family.ts";
import { zoneOf } from "../src/names/dns-name.ts";
import { groupBy } from "../src/text/group-by.ts";
import { isPartlyStored, partlyStoredGslbs, type ClusterFacts } from "./cluster-facts.ts";
import type { Answer } from "./host-answers.ts";
import { knownServers } from "./known-servers.ts";

/** How the clusters that were read differ for a host that at least one of them serves. Empty if they agree. */
export function hostDifferences(
  host: string,
  answers: readonly Answer[],
  clusters: readonly ClusterFacts[],
): readonly Difference[] {
  const missing = clusters.flatMap((cluster) => missingHost(host, cluster, answers) ?? []);
  const known = answers.filter(({ local }) => !local.faults.some(isPartlyStored));
  const [first, ...others] = groupBy(known, ({ local }) => JSON.stringify(local.answer ?? noTargets));
  const differing = others.map(([other]) =>
    explainDifference(clusterAnswer(first![0]), clusterAnswer(other)),
  );
  return [...missing, ...differing];
}

function clusterAnswer({ cluster, local: { decision, policy, record } }: Answer): ClusterAnswer {
  return [cluster.name, hostAnswer(decision, policy, record ?? {})];
}

function missingHost(
  host: string,
  cluster: ClusterFacts,
  answers: readonly Answer[],
): Difference | undefined {
  const { name, state, detail, isComplete, published } = cluster;
  // Without an operator, a Gslb has no status that lists its hosts.
  if (state !== "reachable" || detail === "none" || !isComplete || cluster.host(host) !== undefined)
    return undefined;
  if (partlyStoredGslbs(cluster).length > 0) return undefined;
  const serving = answers.flatMap((answer) => (answer.cluster.state === "reachable" ? [answer.cluster] : []));
  // A k8gb cluster may have no ZoneDelegation, and is then assumed to serve its peers' zones.
  const zonesOf = (each: ClusterFacts): readonly string[] => knownServers(each).map(({ zone }) => zone);
  const zone = zoneOf(
    host,
    published || zonesOf(cluster).length > 0 ? zonesOf(cluster) : serving.flatMap(zonesOf),
  );
  const peers = published?.zones.find((each) => each.zone === zone)?.peers ?? [];
  // A host that was learned by zone transfer is answered before it is stored.
  const isLearned = peers.some(
    ({ geoTag, mode }) =>
      mode === "transfer" && answers.some((each) => each.cluster.name === geoTag && each.local.gslb),
  );
  if (zone === undefined || serving.length === 0 || isLearned) return undefined;
  const has = (other: string): boolean =>
    cluster.host(other) !== undefined || cluster.hasStaticRecords(other);
  return {
    cause: !has(host) && isNxdomain(host, zone, has) ? "NXDomain" : "GslbMissing",
    clusters: [name, ...serving.map((each) => each.name)].sort(),
    geoTag: name,
  };
}
