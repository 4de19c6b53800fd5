import { nameFromText } from "../name/name.ts";
import type { Zone } from "../zone/zone.ts";
import type { ChangeEntry } from "./journal-entry.ts";

/** The owners whose records may differ from the zone file. A compacted journal has an entry for each. */
export class JournaledOwners {
  /** For each owner, whether the zone file has records for it. */
  readonly isInFile: Map<string, boolean> = new Map();
  #bytes = 0;

  get size(): number {
    return this.isInFile.size;
  }

  /** Estimates the memory of the index, including the garbage that V8 allows in proportion to it. */
  get usedBytes(): number {
    return this.#bytes;
  }

  /** Call this before the change is applied to the zone. */
  add(zone: Zone, owners: ChangeEntry["owners"]): void {
    for (const [owner, sets] of owners) {
      const known = this.isInFile.get(owner);
      const isInFile = known ?? (zone.typesAt(nameFromText(owner)) ?? []).length > 0;
      // Otherwise temporary names, such as ACME challenges, would accumulate forever.
      const isKept = isInFile || sets.length > 0;
      if (isKept) this.isInFile.set(owner, isInFile);
      else this.isInFile.delete(owner);
      this.#bytes += (Number(isKept) - Number(known !== undefined)) * (256 + 3 * owner.length);
    }
  }
}
