import { typeNs, typeSoa } from "../message/type-numbers.ts";
import { equalNames, type Name } from "../name/name.ts";
import type { ZoneMemory } from "../transfer/transfer-memory.ts";
import { wireSetsIn, wireSetsOf } from "../zone/tree-sets.ts";
import type { WireSet } from "../zone/wire-set.ts";
import type { PreparedChanges, Zone } from "../zone/zone.ts";

/** @throws DnsError `TooLarge` if the changes grow the zone, and it would then exceed its share of the memory */
export function checkGrowth(zone: Zone, { contents }: PreparedChanges, memory: ZoneMemory): void {
  const { tree, apexExtraTypes } = zone;
  const isGiven = ({ type }: WireSet): boolean =>
    type !== typeSoa && type !== typeNs && !apexExtraTypes.has(type);
  let [oldBytes, newBytes] = [0, 0];
  for (const { name, words } of contents) {
    const sets = wireSetsOf(tree, name);
    const before = equalNames(name, tree.origin) ? sets.filter(isGiven) : sets;
    oldBytes += bytesOf(name, before);
    newBytes += bytesOf(name, wireSetsIn(words, tree.origin));
  }
  if (newBytes <= oldBytes) return;
  // Deleting records must make room. But a freed block is reused only at the same size, so not all of them count.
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
