import { addressFamilies, hasTargets, type FamilyTargets } from "../decide/address-family.ts";
import type { Strategy } from "../decide/strategy.ts";
import { weightGroups, weightLabels } from "../decide/weight-labels.ts";
import { freshest, type ClusterFacts } from "./cluster-facts.ts";
import { groupBy } from "./group-by.ts";
import type { LocalHost } from "./local-hosts.ts";

/** The addresses in an answer, by the cluster that they lead to. */
export type Picks = ReadonlyMap<string, FamilyTargets>;

/** Stands for the clusters behind addresses that cannot be attributed, so that they do not inflate the other shares. */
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
    picks: isDecided(local) ? local.decision!.targets : picksByAddress(local, known, clusters),
  }));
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
  const owner =
    unread.length === 1 && unread[0]!.isNamedByContext !== true ? unread[0]!.name : unknownCluster;
  const rest = [...answer.A, ...answer.AAAA].filter(
    (address) => !owned.some(({ targets }) => targets.includes(address)),
  );
  const picks = groupBy([...owned, { geoTag: owner, targets: rest }], ({ geoTag }) => geoTag).map(
    (group): [string, FamilyTargets] => {
      const isOwn = (address: string): boolean => group.some(({ targets }) => targets.includes(address));
      return [group[0].geoTag, { A: answer.A.filter(isOwn), AAAA: answer.AAAA.filter(isOwn) }];
    },
  );
  return new Map(picks.filter(([, targets]) => hasTargets(targets)));
}

export function pickedBy(picks: readonly Picks[]): readonly string[] {
  return [...new Set(picks.flatMap((each) => [...each.keys()]))].sort();
}

/**
 * Each cluster's fraction of a host's answers, averaged over the DNS servers that have an answer. Without weights it
 * follows the number of addresses, which for `geoip` is only an estimate.
 */
export function sharesOf(
  answers: readonly { readonly picks: Picks; readonly local: Pick<LocalHost, "policy"> }[],
): Readonly<Record<string, number>> {
  const each = answers
    .filter(({ picks }) => picks.size > 0)
    .map(({ picks, local }) => fractions(picks, local.policy?.strategy));
  const shares = meanShares(each);
  return Object.fromEntries(shares.filter(([, share]) => share > 0));
}

/** Averages shares by cluster, and rounds them to 4 digits. */
export function meanShares(all: readonly (readonly (readonly [string, number])[])[]): [string, number][] {
  const sums = new Map<string, number>();
  for (const shares of all) for (const [name, share] of shares) sums.set(name, (sums.get(name) ?? 0) + share);
  return [...sums].map(([name, sum]) => [name, Math.round((sum / all.length) * 10_000) / 10_000]);
}

/** Uses the DNS server's weight groups. Within a group, and if all weights are 0, each address counts the same. */
function fractions(picks: Picks, strategy: Strategy | undefined): [string, number][] {
  const all = [...picks];
  const family = addressFamilies.find((each) => all.some(([, targets]) => targets[each].length > 0)) ?? "A";
  const weights = strategy?.type === "roundRobin" ? strategy.weight : undefined;
  const groups =
    weights &&
    weightGroups(
      weightLabels(weights, picks, family),
      all.flatMap(([, targets]) => targets[family]),
    );
  const weightOf = (address: string): number => {
    const { weight, targets } = groups!.find((group) => group.targets.includes(address))!;
    return weight / targets.length;
  };
  const isWeighted = groups?.some(({ weight }) => weight > 0) === true;
  const parts = all.map(([, { [family]: addresses }]) =>
    isWeighted ? sumOf(addresses.map(weightOf)) : addresses.length,
  );
  const total = sumOf(parts);
  return all.map(([name], index) => [name, parts[index]! / total]);
}

function sumOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0);
}
