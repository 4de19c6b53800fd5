import { defaultTags, parentName } from "../fleet/fleet-map.ts";
import type { Paths } from "../fleet/paths.ts";

/** A network partition: the groups of nodes that can still reach each other. In a partial one, they overlap. */
export type Partition = readonly (readonly string[])[];

const nodes: readonly string[] = [...defaultTags, parentName];

/** Only the link between `eu` and `us` is cut. */
export const cutLink: Partition = [
  ["eu", "za", parentName],
  ["us", "za", parentName],
];

/** Every partition of the clusters and the parent, ordered by the number of groups, and then `cutLink`. */
export function allPartitions(): readonly Partition[] {
  const extend = (partitions: readonly Partition[], node: string): readonly Partition[] =>
    partitions.flatMap((partition) => [
      ...partition.map((group, index) => partition.with(index, [...group, node])),
      [...partition, [node]],
    ]);
  return [
    ...nodes.reduce<readonly Partition[]>(extend, [[]]).toSorted((a, b) => a.length - b.length),
    cutLink,
  ];
}

export function textOf(partition: Partition): string {
  if (partition === cutLink) return "link eu-us";
  return partition.length === 1 ? "none" : partition.map((group) => group.join(" ")).join(" / ");
}

export function isTogether(partition: Partition, a: string, b: string): boolean {
  return partition.some((group) => group.includes(a) && group.includes(b));
}

/** Blocks the links between groups and restores the links within each group. */
export function applyPartition(partition: Partition, paths: Paths): void {
  for (const a of nodes)
    for (const b of nodes) {
      if (a >= b) continue;
      if (isTogether(partition, a, b)) paths.heal(a, b);
      else paths.cut(a, b, true);
    }
}
