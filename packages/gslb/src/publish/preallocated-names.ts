import type { Zone } from "@meridian/dns";
import type { Steps } from "../tasks/steps.ts";

export type PreparedOwners = ReturnType<Zone["prepare"]>["contents"];

/**
 * Added names cannot reuse the memory of removed ones that are freed later, and the budget counts only one of the two. Names of this total length
 * take at most about 10 MiB.
 */
const overlapBytesMax = 128 * 1024;

/** Runs an update of zones. Allocates the names that it adds before it, and frees those that it removes after it, one per step. */
export function* withPreallocatedNames(changes: ReadonlyMap<Zone, PreparedOwners>, update: Steps): Steps {
  if (overlapBytes([...changes.values()].flat()) > overlapBytesMax) return yield* update;
  const holds: Disposable[] = [];
  try {
    for (const [zone, owners] of changes)
      for (const owner of owners) {
        const hold = zone.hold(owner);
        if (hold !== undefined) holds.push(hold);
        yield;
      }
    yield* update;
    while (holds.length > 0) yield holds.pop()?.[Symbol.dispose]();
  } finally {
    for (const hold of holds) hold[Symbol.dispose]();
  }
}

function overlapBytes(owners: PreparedOwners): number {
  const bytes = { removed: 0, set: 0 };
  for (const { name, words } of owners) bytes[words === undefined ? "removed" : "set"] += name.length;
  return Math.min(bytes.removed, bytes.set);
}
