import type { Steps } from "@meridian/runtime/internal";
import { octetsKey } from "../message/octets.ts";
import { typeSoa } from "../message/type-numbers.ts";
import { foldName } from "../name/name.ts";
import type { WireRecord, ZoneDelta } from "../zone/wire-record.ts";
import { packRecords, unpackRecords } from "./packed-records.ts";

export interface JournaledZone {
  observe(listener: (delta: ZoneDelta) => void): Disposable;
}

/** As objects, the records would take several times the memory that the size limit counts. */
interface PackedDelta extends Pick<ZoneDelta, "fromSerial" | "toSerial"> {
  readonly removed: string;
  readonly added: string;
  readonly octets: number;
}

/**
 * A zone's recent deltas, for IXFR (RFC 1995). The oldest deltas are dropped at the size limit, and a client with an
 * older serial then gets the full zone.
 */
export class ZoneJournal {
  readonly #octetsMax: number;
  #steps: PackedDelta[] = [];
  #octets = 0;

  constructor(zone: JournaledZone, options: { readonly octetsMax: number }) {
    this.#octetsMax = options.octetsMax;
    zone.observe((delta) => this.#append(delta));
  }

  get octets(): number {
    return this.#octets;
  }

  /** Returns the deltas from `serial` to the newest, oldest first, or `undefined` if they are not all stored. */
  *since(serial: number): Steps<readonly ZoneDelta[] | undefined> {
    const first = this.#steps.findIndex(({ fromSerial }) => fromSerial === serial);
    if (first < 0) return undefined;
    const deltas: ZoneDelta[] = [];
    for (const packed of this.#steps.slice(first)) deltas.push(yield* unpackDelta(packed));
    return deltas;
  }

  #append(delta: ZoneDelta): void {
    const octets = recordOctets(delta.removed) + recordOctets(delta.added);
    if (delta.isAnew === true || octets > this.#octetsMax) {
      this.#forget();
      return;
    }
    // A gap in the serials means that the zone was reloaded, so the stored deltas are useless.
    if (this.#steps.length > 0 && this.#steps.at(-1)!.toSerial !== delta.fromSerial) this.#forget();
    const { fromSerial, toSerial, removed, added } = delta;
    this.#steps.push({
      fromSerial,
      toSerial,
      removed: packRecords(removed),
      added: packRecords(added),
      octets,
    });
    this.#octets += octets;
    let dropped = 0;
    while (this.#octets > this.#octetsMax) this.#octets -= this.#steps[dropped++]!.octets;
    this.#steps.splice(0, dropped);
  }

  #forget(): void {
    this.#steps = [];
    this.#octets = 0;
  }
}

function* unpackDelta({ fromSerial, toSerial, removed, added }: PackedDelta): Steps<ZoneDelta> {
  return { fromSerial, toSerial, removed: yield* unpackRecords(removed), added: yield* unpackRecords(added) };
}

/** Condenses several deltas into one with the same effect, as RFC 1995 allows. Changes that cancel out are omitted. */
export function* condenseDeltas(deltas: readonly ZoneDelta[]): Steps<ZoneDelta> {
  const first = deltas[0]!;
  const last = deltas.at(-1)!;
  if (deltas.length === 1) return first;
  const removed = new Map<string, WireRecord>();
  const added = new Map<string, WireRecord>();
  for (const delta of deltas) {
    for (const record of delta.removed) {
      if (record.type === typeSoa) continue;
      const key = recordKey(record);
      if (!added.delete(key)) removed.set(key, record);
      yield;
    }
    for (const record of delta.added) {
      if (record.type === typeSoa) continue;
      const key = recordKey(record);
      if (!removed.delete(key)) added.set(key, record);
      yield;
    }
  }
  return {
    fromSerial: first.fromSerial,
    toSerial: last.toSerial,
    removed: [first.removed[0]!, ...removed.values()],
    added: [last.added[0]!, ...added.values()],
  };
}

/** Returns a key that identifies a record, ignoring the case of its owner. */
function recordKey({ owner, type, ttl, rdata }: WireRecord): string {
  return `${octetsKey(foldName(owner))}${type} ${ttl} ${octetsKey(rdata)}`;
}

function recordOctets(records: readonly WireRecord[]): number {
  let octets = 0;
  for (const { owner, rdata } of records) octets += owner.length + 10 + rdata.length;
  return octets;
}
