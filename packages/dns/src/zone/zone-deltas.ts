import { equalOctets, octetsKey } from "../message/octets.ts";
import type { Name } from "../name/name.ts";
import { typeSoa } from "../message/type-numbers.ts";
import type { WireRecord, ZoneDelta } from "./wire-record.ts";
import { wireRecordsOf, type WireSet } from "./wire-set.ts";

interface CommittedChange {
  readonly origin: Name;
  readonly serials: readonly [from: number, to: number];
  readonly soas: readonly [from: WireSet, to: WireSet];
  /** `undefined` if too many owners changed to list them. */
  readonly records: RecordDiff | undefined;
}

/** The records that a change removes and adds, apart from the SOA. */
export class RecordDiff {
  readonly removed: WireRecord[] = [];
  readonly added: WireRecord[] = [];

  addOwner(name: Name, before: readonly WireSet[], after: readonly WireSet[]): void {
    const [oldRecords, newRecords] = [recordsOf(name, before), recordsOf(name, after)];
    addMissing(this.removed, oldRecords, newRecords);
    addMissing(this.added, newRecords, oldRecords);
  }
}

export class ZoneDeltas {
  readonly #listeners = new Set<(delta: ZoneDelta) => void>();

  get isObserved(): boolean {
    return this.#listeners.size > 0;
  }

  observe(listener: (delta: ZoneDelta) => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  emit({ origin, serials, soas, records }: CommittedChange): void {
    const delta: ZoneDelta = {
      fromSerial: serials[0],
      toSerial: serials[1],
      removed: wireRecordsOf(origin, soas[0]).concat(records?.removed ?? []),
      added: wireRecordsOf(origin, soas[1]).concat(records?.added ?? []),
      ...(records === undefined ? { isAnew: true } : {}),
    };
    for (const listener of this.#listeners) {
      try {
        listener(delta);
      } catch {
        // The change is already committed, so a failing listener must not make it look failed.
      }
    }
  }
}

/** All records except the SOA, which a delta lists first. */
function recordsOf(owner: Name, sets: readonly WireSet[]): WireRecord[] {
  const records: WireRecord[] = [];
  for (const set of sets)
    if (set.type !== typeSoa) for (const record of wireRecordsOf(owner, set)) records.push(record);
  return records;
}

/** Appends the `records` that `others` lacks. Comparing a few directly is cheaper than building keys. */
function addMissing(list: WireRecord[], records: readonly WireRecord[], others: readonly WireRecord[]): void {
  const keys = others.length > 16 ? new Set(others.map(keyOf)) : undefined;
  for (const record of records)
    if (!(keys?.has(keyOf(record)) ?? others.some((other) => isSame(record, other)))) list.push(record);
}

function isSame(a: WireRecord, b: WireRecord): boolean {
  return a.type === b.type && a.ttl === b.ttl && equalOctets(a.rdata, b.rdata);
}

function keyOf({ type, ttl, rdata }: WireRecord): string {
  return `${type} ${ttl} ${octetsKey(rdata)}`;
}
