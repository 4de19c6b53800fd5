import { nameFromText } from "../name/name.ts";
import type { Zone } from "../zone/zone.ts";
import type { ChangeEntry } from "./journal-entry.ts";

/** The owners whose records may differ from the zone file. A compacted journal has an entry for each. */
export class JournaledOwners {
  /** Twice the offset of each owner's last replayed entry, plus 1 if the zone file has records for the owner. */
  readonly #owners = new Map<string, number>();
  #bytes = 0;

  get size(): number {
    return this.#owners.size;
  }

  /** Estimates the memory of the index, including the garbage that V8 allows in proportion to it. */
  get usedBytes(): number {
    return this.#bytes;
  }

  names(): Iterable<string> {
    return this.#owners.keys();
  }

  *namesInFile(): Generator<string> {
    for (const [owner, packed] of this.#owners) if (packed % 2 === 1) yield owner;
  }

  /** The offset of the owner's last replayed entry. */
  lastAt(owner: string): number | undefined {
    const packed = this.#owners.get(owner);
    return packed === undefined ? undefined : Math.floor(packed / 2);
  }

  /** Call this before the change is applied to the zone. */
  add(zone: Zone, owners: ChangeEntry["owners"], at = 0): void {
    for (const [owner, sets] of owners) {
      const known = this.#owners.get(owner);
      const isInFile =
        known === undefined ? (zone.typesAt(nameFromText(owner)) ?? []).length > 0 : known % 2 === 1;
      // Otherwise temporary names, such as ACME challenges, would accumulate forever.
      const isKept = isInFile || sets.length > 0;
      if (isKept) this.#owners.set(owner, 2 * at + Number(isInFile));
      else this.#owners.delete(owner);
      this.#bytes += (Number(isKept) - Number(known !== undefined)) * (256 + 3 * owner.length);
    }
  }
}
