import type { Deferral } from "./decision.ts";

/**
 * Divides a host's answers into parts in which the same deferrals apply. The last part has them all.
 *
 * The answers are numbered from 0 to 99, and a cluster with a share of 70 keeps those below 70. Every second moving
 * cluster swaps the two digits first. Otherwise a standby with the same share as its primary would give up exactly the
 * answers that the primary passes on to it.
 *
 * @param byPriority the geo tags of the clusters that can serve, most preferred first
 */
export function answerParts(
  deferrals: readonly Deferral[],
  byPriority: readonly string[],
): readonly { readonly percent: number; readonly deferrals: readonly Deferral[] }[] {
  const moving = byPriority.filter((tag) =>
    deferrals.some(({ geoTag, share }) => geoTag === tag && share !== undefined),
  );
  const isSwapped = deferrals.map(({ geoTag }) => moving.indexOf(geoTag) % 2 === 1);
  const parts = new Map<string, { percent: number; deferrals: readonly Deferral[] }>();
  for (let number = 99; number >= 0; number--) {
    const swapped = (number % 10) * 10 + Math.floor(number / 10);
    const applies = deferrals.map(({ share = 0 }, index) => (isSwapped[index] ? swapped : number) >= share);
    const part = parts.get(applies.join());
    if (part !== undefined) part.percent++;
    else parts.set(applies.join(), { percent: 1, deferrals: deferrals.filter((_, index) => applies[index]) });
  }
  return [...parts.values()].reverse();
}
