import { addressFamilies, hasTargets, type FamilyTargets } from "../names/address-family.ts";
import type { PublishedPolicy } from "../policy/published-policy.ts";
import type { Decision } from "./decision.ts";
import { weightGroups, weightLabels, type WeightGroup } from "./weight-labels.ts";

/** The addresses in an answer, by the cluster that they lead to. */
export type Picks = ReadonlyMap<string, FamilyTargets>;

/** A cluster's name, and its fraction of some answers. */
type Share = readonly [cluster: string, fraction: number];

/**
 * Each cluster's fraction of a host's answers, averaged over the DNS servers that have an answer. Without weights it
 * follows the number of addresses, which for `geoip` is only an estimate.
 */
export function sharesOf(
  answers: readonly { readonly picks: Picks; readonly local: WeightFacts }[],
): Readonly<Record<string, number>> {
  const byServer = answers
    .filter(({ picks }) => picks.size > 0)
    .map(({ picks, local }) => {
      // A held answer has other picks than the decision.
      const { steps, targets } = local.decision ?? {};
      return (steps && picks === targets ? steps : [{ percent: 100, targets: picks }]).flatMap((step) =>
        fractions(step.targets, weightsOf(local)).map(([name, part]): Share => [
          name,
          (part * step.percent) / 100,
        ]),
      );
    });
  return Object.fromEntries(meanShares(byServer).filter(([, share]) => share > 0));
}

type Weights = Readonly<Record<string, number>>;

interface WeightFacts {
  readonly policy: PublishedPolicy | undefined;
  readonly decision?: Decision | undefined;
}

/** The weights that the DNS server applies. It applies none to the last healthy targets. */
export function weightsOf({ policy, decision }: WeightFacts): Weights | undefined {
  if (decision?.fallback?.mode === "last-healthy") return undefined;
  return policy?.strategy.weight;
}

/** Leaves out the addresses that the DNS server never returns: those with weight 0, unless their whole family has it. */
export function answeredPicks(picks: Picks, weights: Weights | undefined): Picks {
  if (weights === undefined) return picks;
  const idle = addressFamilies.flatMap((family) => {
    const groups = groupsOf(picks, weights, family);
    if (groups.every(({ weight }) => weight === 0)) return [];
    return groups.flatMap(({ weight, targets }) => (weight === 0 ? targets : []));
  });
  const isUsed = (address: string): boolean => !idle.includes(address);
  return new Map(
    [...picks].flatMap(([name, { A, AAAA }]) => {
      const used = { A: A.filter(isUsed), AAAA: AAAA.filter(isUsed) };
      return hasTargets(used) ? [[name, used] as const] : [];
    }),
  );
}

function groupsOf(picks: Picks, weights: Weights, family: keyof FamilyTargets): readonly WeightGroup[] {
  const addresses = [...picks.values()].flatMap((targets) => targets[family]);
  return weightGroups(weightLabels(weights, picks, family), addresses) ?? [];
}

/** Each cluster's mean share of the given hosts. */
export function fleetShares(
  byHost: readonly Readonly<Record<string, number>>[],
): ReadonlyMap<string, number> {
  return new Map(meanShares(byHost.map((shares) => Object.entries(shares))));
}

/** Averages shares by cluster, and rounds them to 4 digits. */
function meanShares(all: readonly (readonly Share[])[]): readonly Share[] {
  const sums = new Map<string, number>();
  for (const shares of all) for (const [name, share] of shares) sums.set(name, (sums.get(name) ?? 0) + share);
  return [...sums].map(([name, sum]) => [name, Math.round((sum / all.length) * 10_000) / 10_000]);
}

/** Uses the DNS server's weight groups. Within a group, and if all weights are 0, each address counts the same. */
function fractions(picks: Picks, weights: Weights | undefined): readonly Share[] {
  const all = [...picks];
  const family = addressFamilies.find((each) => all.some(([, targets]) => targets[each].length > 0)) ?? "A";
  const groups = weights === undefined ? [] : groupsOf(picks, weights, family);
  const byAddress = new Map<string, number>();
  for (const { weight, targets } of groups)
    for (const address of targets)
      if (!byAddress.has(address)) byAddress.set(address, weight / targets.length);
  const weightOf = (address: string): number => byAddress.get(address)!;
  const isWeighted = groups.some(({ weight }) => weight > 0);
  const parts = all.map(([, { [family]: addresses }]) =>
    isWeighted ? sumOf(addresses.map(weightOf)) : addresses.length,
  );
  const total = sumOf(parts);
  return all.map(([name], index) => [name, parts[index]! / total]);
}

export function sumOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0);
}
