import { octetsKey } from "../message/octets.ts";
import type { Name } from "../name/name.ts";
import { typeSoa } from "../message/type-numbers.ts";
import type { WireRecord, ZoneDelta } from "./wire-record.ts";
import { wireRecordsOf, type WireSet } from "./wire-set.ts";

interface CommittedChange {
  readonly origin: Name;
  readonly serials: readonly [from: number, to: number];
  readonly soas: readonly [from: WireSet, to: WireSet];
  /** `undefined` if too many owners changed to list them. */
  readonly owners:
    | readonly {
        readonly name: Name;
        readonly before: readonly WireSet[];
        readonly after: readonly WireSet[];
      }[]
    | undefined;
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

  emit({ origin, serials, soas, owners }: CommittedChange): void {
    const removed = wireRecordsOf(origin, soas[0]);
    const added = wireRecordsOf(origin, soas[1]);
    for (const { name, before, after } of owners ?? []) {
      const [oldRecords, newRecords] = [recordsByKey(name, before), recordsByKey(name, after)];
      for (const [key, record] of oldRecords) if (!newRecords.has(key)) removed.push(record);
      for (const [key, record] of newRecords) if (!oldRecords.has(key)) added.push(record);
    }
    const delta: ZoneDelta = {
      fromSerial: serials[0],
      toSerial: serials[1],
      removed,
      added,
      ...(owners === undefined ? { isAnew: true } : {}),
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

/** Indexes all records except the SOA, which a delta lists first. */
function recordsByKey(owner: Name, sets: readonly WireSet[]): Map<string, WireRecord> {
  const records = new Map<string, WireRecord>();
  for (const set of sets) {
    if (set.type === typeSoa) continue;
    for (const record of wireRecordsOf(owner, set))
      records.set(`${record.type} ${record.ttl} ${octetsKey(record.rdata)}`, record);
  }
  return records;
}
