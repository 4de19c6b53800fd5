import { typeNs, typeSoa } from "../message/type-numbers.ts";
import { equalNames, type Name } from "../name/name.ts";
import type { ZoneMemory } from "../transfer/transfer-memory.ts";
import type { ZoneCompactor } from "../transfer/zone-compactor.ts";
import { wireSetsIn, wireSetsOf } from "../zone/tree-sets.ts";
import type { WireSet } from "../zone/wire-set.ts";
import type { PreparedChanges, Zone } from "../zone/zone.ts";

/** @throws DnsError `TooLarge` if the changes need more memory, and the zone would then exceed its share */
export function checkGrowth(
  { contents }: PreparedChanges,
  {
    zone,
    memory,
    compactor,
  }: { readonly zone: Zone; readonly memory: ZoneMemory; readonly compactor: ZoneCompactor },
): void {
  const { tree, apexExtraTypes } = zone;
  const isGiven = ({ type }: WireSet): boolean =>
    type !== typeSoa && type !== typeNs && !apexExtraTypes.has(type);
  let [oldBytes, newBytes] = [0, 0];
  /** For each size of an owner, how many more the zone will have. */
  const added = new Map<number, number>();
  for (const { name, words } of contents) {
    const sets = wireSetsOf(tree, name);
    const before = bytesOf(name, equalNames(name, tree.origin) ? sets.filter(isGiven) : sets);
    const after = bytesOf(name, wireSetsIn(words, tree.origin));
    oldBytes += before;
    newBytes += after;
    added.set(before, (added.get(before) ?? 0) - 1).set(after, (added.get(after) ?? 0) + 1);
  }
  // A freed block is reused only at the same size, so smaller records also take more memory until a compaction.
  const hasNewSizes = [...added].some(([bytes, count]) => bytes > 0 && count > 0);
  if (newBytes <= oldBytes && !(compactor.isSparse && hasNewSizes)) return;
  // Deleting records must make room, although not all freed blocks will be reused.
  const reusableBytes = Math.min(tree.freeOctets, tree.usedOctets / 8);
  // An owner's new block is allocated before its old one is freed.
  memory.checkGrowth(newBytes - reusableBytes);
}

/** Estimates the memory of an owner. */
function bytesOf(name: Name, sets: readonly WireSet[]): number {
  let bytes = sets.length === 0 ? 0 : 64 + name.length;
  for (const { rdatas } of sets) bytes += rdatas.reduce((sum, rdata) => sum + 12 + rdata.length, 16);
  return bytes;
}
