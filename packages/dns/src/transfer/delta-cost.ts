import { octetsKey } from "../message/octets.ts";
import { countLabels, foldName, type Name } from "../name/name.ts";
import { wireSetsOf } from "../zone/tree-sets.ts";
import type { WireRecord, ZoneDelta } from "../zone/wire-record.ts";
import type { ZoneTree } from "../zone/zone-tree.ts";

/** An upper bound on the memory of a record that is buffered, built into a zone, and reported to its observers. */
export function peakBytes({ owner, rdata }: Pick<WireRecord, "owner" | "rdata">): number {
  // Long names count extra: they are copied several times, and queries wait longer while they are published.
  const ownerBytes = 8 * owner.length + 64 * Math.max(0, owner.length - 32);
  return 2_048 + ownerBytes + 12 * rdata.length;
}

/** Yields the memory that applying the deltas takes for the records that each changed owner already has. */
export function* reopenedBytes(tree: ZoneTree, deltas: readonly ZoneDelta[]): Generator<number> {
  const seen = new Set<string>();
  for (const record of deltas.flatMap(({ removed, added }) => removed.concat(added))) {
    const owner = foldName(record.owner);
    if (seen.size === seen.add(octetsKey(owner)).size) continue;
    let bytes = 0;
    for (const { rdatas } of wireSetsOf(tree, owner))
      for (const rdata of rdatas) bytes += peakBytes({ owner, rdata });
    yield bytes;
  }
}

/** Estimates how much the deltas add to a zone, and how much they remove, in bytes. */
export function storedBytes(
  origin: Name,
  deltas: readonly ZoneDelta[],
): { readonly added: number; readonly removed: number } {
  const originLabels = countLabels(origin);
  const total = { added: 0, removed: 0 };
  for (const delta of deltas)
    for (const side of ["added", "removed"] as const)
      for (const { owner, rdata } of delta[side]) {
        // An owner may also need a node for an ancestor that it shares with another.
        const nodes = Math.min(2, countLabels(owner) - originLabels);
        total[side] += 64 + 1.25 * rdata.length + nodes * (64 + owner.length);
      }
  return total;
}
