import {
  addressFamilies,
  addressesOf,
  filterTargets,
  isPrivateAddress,
  publicTargets,
  type AddressFamily,
  type FamilyTargets,
} from "../names/address-family.ts";
import type { Decision } from "./decision.ts";

/** How many records fit in the 65,000 bytes of a record set. */
export const recordsMax: Readonly<Record<AddressFamily, number>> = { A: 4_062, AAAA: 2_321 };

/** One cluster's targets that fit in a record set. They include all that `limitDecision` can keep, so its peers choose the same. */
export function limitTargets(targets: FamilyTargets): FamilyTargets {
  let kept = targets;
  for (const family of addressFamilies)
    if (targets[family].length > recordsMax[family])
      kept = { ...kept, [family]: targets[family].toSorted().slice(0, recordsMax[family]) };
  return kept;
}

/** Removes the public addresses that `limitTargets` keeps from being published. */
export function limitPublicTargets(targets: FamilyTargets): FamilyTargets {
  if (addressFamilies.every((family) => targets[family].length <= recordsMax[family])) return targets;
  const published = new Set(addressesOf(limitTargets(publicTargets(targets))));
  return filterTargets(targets, (address) => published.has(address) || isPrivateAddress(address));
}

/** Which of one cluster's addresses internal clients get. */
export function preferPrivate(all: readonly string[]): readonly string[] {
  return all.some(isPrivateAddress) ? all.filter(isPrivateAddress) : all;
}

/**
 * Truncates an answer that exceeds a record set. Every cluster gets the same limit, so only the largest lose addresses.
 *
 * @param answered selects the addresses of a cluster that the decision's audience gets
 */
export function limitDecision(decision: Decision, answered: typeof preferPrivate = (all) => all): Decision {
  let kept = decision;
  for (const family of addressFamilies) {
    const { targets, steps } = kept;
    const all = Array.from(targets.values(), (each) => each[family]);
    if (all.reduce((sum, { length }) => sum + length, 0) <= recordsMax[family]) continue;
    const lists = all.map((each) => answered(each).toSorted());
    if (fittingLength(lists, recordsMax[family]) === Infinity) continue;
    // Each step repeats the addresses, and a name has a size limit too.
    const length = fittingLength(lists, recordsMax[family] / (steps?.length ?? 1));
    const truncate = (picks: Decision["targets"]): Decision["targets"] =>
      new Map(
        Array.from(picks, ([geoTag, each]) => [
          geoTag,
          { ...each, [family]: answered(each[family]).toSorted().slice(0, length) },
        ]),
      );
    kept = {
      ...kept,
      targets: truncate(targets),
      ...(steps && { steps: steps.map((step) => ({ ...step, targets: truncate(step.targets) })) }),
      isTruncated: true,
    };
  }
  return kept;
}

/** How many addresses each list can keep, at least one, for a total of `max` distinct ones. `Infinity` if all fit. */
function fittingLength(lists: readonly (readonly string[])[], max: number): number {
  const distinct = new Set<string>();
  for (let at = 0; lists.some(({ length }) => at < length); at++) {
    for (const list of lists) if (at < list.length) distinct.add(list[at]!);
    if (distinct.size > max) return Math.max(1, at);
  }
  return Infinity;
}
