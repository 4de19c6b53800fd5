import { addressFamilies } from "../decide/address-family.ts";
import type { Strategy } from "../decide/strategy.ts";
import { weightGroups, weightLabels } from "../decide/weight-labels.ts";
import type { HostRow } from "./fleet-model.ts";
import type { Picks } from "./host-answers.ts";
import type { LocalHost } from "./local-hosts.ts";

/** A cluster's name, and its fraction of some answers. */
type Share = readonly [cluster: string, fraction: number];

/**
 * Each cluster's fraction of a host's answers, averaged over the DNS servers that have an answer. Without weights it
 * follows the number of addresses, which for `geoip` is only an estimate.
 */
export function sharesOf(
  answers: readonly { readonly picks: Picks; readonly local: Pick<LocalHost, "policy"> }[],
): Readonly<Record<string, number>> {
  const byServer = answers
    .filter(({ picks }) => picks.size > 0)
    .map(({ picks, local }) => fractions(picks, local.policy?.strategy));
  return Object.fromEntries(meanShares(byServer).filter(([, share]) => share > 0));
}

/** Each cluster's mean share of the given hosts. */
export function fleetShares(byHost: readonly HostRow["shares"][]): ReadonlyMap<string, number> {
  return new Map(meanShares(byHost.map((shares) => Object.entries(shares))));
}

/** Averages shares by cluster, and rounds them to 4 digits. */
function meanShares(all: readonly (readonly Share[])[]): readonly Share[] {
  const sums = new Map<string, number>();
  for (const shares of all) for (const [name, share] of shares) sums.set(name, (sums.get(name) ?? 0) + share);
  return [...sums].map(([name, sum]) => [name, Math.round((sum / all.length) * 10_000) / 10_000]);
}

/** Uses the DNS server's weight groups. Within a group, and if all weights are 0, each address counts the same. */
function fractions(picks: Picks, strategy: Strategy | undefined): readonly Share[] {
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
