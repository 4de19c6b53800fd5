import type { Picks } from "../src/decide/answer-shares.ts";
import { answeredClusters } from "../src/decide/strategy.ts";
import { hasTargets, type FamilyTargets } from "../src/names/address-family.ts";
import { groupBy } from "../src/text/group-by.ts";
import { freshest, type ClusterFacts } from "./cluster-facts.ts";
import type { LocalHost } from "./local-hosts.ts";

/** The key in `Picks` for addresses whose cluster is unknown. Dropping them would inflate the other shares. */
export const unknownCluster = "";

/** One cluster's answer for a host. */
export interface Answer {
  readonly cluster: ClusterFacts;
  readonly local: LocalHost;
  readonly picks: Picks;
}

/** The answers of the clusters that know a host. Stale clusters count only if no other knows it. */
export function answersFor(host: string, clusters: readonly ClusterFacts[]): readonly Answer[] {
  const known = clusters.flatMap((cluster) => {
    const local = cluster.host(host);
    return local === undefined ? [] : [{ cluster, local }];
  });
  return freshest(known, ({ cluster }) => cluster).map(({ cluster, local }) => ({
    cluster,
    local,
    picks: isDecided(local) ? answeredClusters(local.decision!) : picksByAddress(local, known, clusters),
  }));
}

/** The stale clusters that the answers come from. Empty if the answers are current. */
export function staleSources(answers: readonly Answer[]): readonly string[] {
  return answers.flatMap(({ cluster }) => (cluster.state === "reachable" ? [] : [cluster.name]));
}

/** What to do about stale answers. Empty if every cluster is known to have a context already. */
export function staleAdvice(clusters: readonly ClusterFacts[]): string {
  const mayHelp = clusters.length === 1 || clusters.some(({ state }) => state === "unread");
  return mayHelp ? "; add a --context for another cluster" : "";
}

/** Whether the published decision is what the DNS server answers. */
export function isDecided({ decision, record }: LocalHost): boolean {
  return decision !== undefined && record?.held === false && record.local?.refusal === undefined;
}

/**
 * Without a decision, each address is attributed to the cluster that is known to have it. The rest belong to the only
 * cluster that was not read, or else to `unknownCluster`.
 */
function picksByAddress(
  { answer, isAllDown }: LocalHost,
  known: readonly Omit<Answer, "picks">[],
  clusters: readonly ClusterFacts[],
): Picks {
  if (answer === undefined || isAllDown) return new Map();
  const owned = known.flatMap(({ cluster, local: { exposed, record } }) => [
    { geoTag: cluster.name, targets: [...exposed.A, ...exposed.AAAA] },
    ...(record?.views ?? []),
  ]);
  const unread = clusters.filter(({ state }) => state !== "reachable" && state !== "stale");
  // A context that is not matched to a geo tag may not be in the fleet.
  const ownerOfRest =
    unread.length === 1 && unread[0]!.isNamedByContext !== true ? unread[0]!.name : unknownCluster;
  return picksByOwner(answer, owned, ownerOfRest);
}

/** Splits an answer by the clusters that are known to have its addresses. */
export function picksByOwner(
  answer: FamilyTargets,
  owned: readonly { readonly geoTag: string; readonly targets: readonly string[] }[],
  ownerOfRest: string,
): Picks {
  const rest = [...answer.A, ...answer.AAAA].filter(
    (address) => !owned.some(({ targets }) => targets.includes(address)),
  );
  const picks = groupBy([...owned, { geoTag: ownerOfRest, targets: rest }], ({ geoTag }) => geoTag).map(
    (group): [string, FamilyTargets] => {
      const isOwn = (address: string): boolean => group.some(({ targets }) => targets.includes(address));
      return [group[0].geoTag, { A: answer.A.filter(isOwn), AAAA: answer.AAAA.filter(isOwn) }];
    },
  );
  return new Map(picks.filter(([, targets]) => hasTargets(targets)));
}

/** The clusters that any of the answers leads to, sorted. */
export function pickedClusters(picks: readonly Picks[]): readonly string[] {
  return [...new Set(picks.flatMap((each) => [...each.keys()]))].sort();
}
