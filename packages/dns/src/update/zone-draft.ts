import { typeFromText, typeToText } from "../message/codes.ts";
import { rdataFromText, rdataToText } from "../message/rdata.ts";
import { typeA, typeAaaa, typeNs, typeSoa } from "../message/type-numbers.ts";
import { equalNames, foldName, nameFromText, nameToText, type Name } from "../name/name.ts";
import type { AnswerPolicy, RecordSet } from "../zone/record-set.ts";
import { isNewerSerial } from "../zone/serial.ts";
import type { WireRecord } from "../zone/wire-record.ts";
import { rdataKey } from "../zone/wire-set.ts";
import type { Zone, ZoneStep } from "../zone/zone.ts";
import type { ZoneSoa } from "../zone/zone-apex.ts";

export type DraftedZone = Pick<Zone, "origin" | "soa" | "recordSetsOf" | "apexExtraTypes">;

export interface ZoneChange {
  /** The complete new RRsets of each changed owner, excluding the apex's SOA, NS and DNSSEC key RRsets. */
  readonly owners: ReadonlyMap<string, readonly RecordSet[]>;
  /** The changed SOA fields and apex NS RRset, and the serial if the update supplied a new SOA. */
  readonly step: ZoneStep;
}

/** An RRset being edited. `records` is keyed by `rdataKey`. */
interface DraftSet {
  readonly type: number;
  readonly before: RecordSet | undefined;
  ttl: number;
  readonly records: Map<string, string>;
  changed: boolean;
}

/**
 * A copy-on-write view of the names that an update touches. Only those names are read, so the cost does not depend on
 * the size of the zone. The zone is unchanged until the caller applies the result of `changes`.
 */
export class ZoneDraft {
  readonly #zone: DraftedZone;
  readonly #origin: Name;
  readonly #owners = new Map<string, Map<number, DraftSet>>();
  #soa: ZoneSoa | undefined;

  constructor(zone: DraftedZone) {
    this.#zone = zone;
    this.#origin = nameFromText(zone.origin);
  }

  isApex(owner: Name): boolean {
    return equalNames(owner, this.#origin);
  }

  types(owner: Name): number[] {
    const sets = this.#setsOf(owner);
    return [...sets.values()].filter((set) => set.records.size > 0).map((set) => set.type);
  }

  /** Returns the `rdataKey` of each record in an RRset, or `undefined` if it is empty. */
  keys(owner: Name, type: number): ReadonlySet<string> | undefined {
    const set = this.#setsOf(owner).get(type);
    return set === undefined || set.records.size === 0 ? undefined : new Set(set.records.keys());
  }

  /** Adds a record if it is new, and sets the TTL of its whole RRset (RFC 2181 §5.2). */
  add(owner: Name, { type, ttl, rdata }: Omit<WireRecord, "owner">): void {
    const sets = this.#setsOf(owner);
    const set = sets.get(type) ?? {
      type,
      before: undefined,
      ttl,
      records: new Map<string, string>(),
      changed: true,
    };
    sets.set(type, set);
    const key = rdataKey(type, rdata);
    if (set.records.has(key) && set.ttl === ttl) return;
    if (!set.records.has(key)) set.records.set(key, rdataToText(type, rdata));
    set.ttl = ttl;
    set.changed = true;
  }

  /** Removes a record regardless of its TTL. */
  remove(owner: Name, type: number, rdata: Uint8Array): void {
    const set = this.#setsOf(owner).get(type);
    if (set?.records.delete(rdataKey(type, rdata)) === true) set.changed = true;
  }

  removeSet(owner: Name, type: number): void {
    const set = this.#setsOf(owner).get(type);
    if (set === undefined) return;
    set.records.clear();
    set.changed = true;
  }

  /** Replaces the SOA's fields, if the serial is newer than the zone's (RFC 2136 §3.4.2.2). */
  setSoa(soa: ZoneSoa): void {
    if (isNewerSerial(soa.serial, (this.#soa ?? this.#zone.soa).serial)) this.#soa = soa;
  }

  /** Returns the differences from the zone, or `undefined` if there are none. */
  changes(): ZoneChange | undefined {
    const owners = new Map<string, readonly RecordSet[]>();
    const extra = this.#zone.apexExtraTypes;
    let step: ZoneStep = {};
    if (this.#soa !== undefined) {
      const { serial, ...soa } = this.#soa;
      step = { serial, soa };
    }
    for (const [key, sets] of this.#owners) {
      if (![...sets.values()].some(isDifferent)) continue;
      const isOrigin = key === this.#zone.origin;
      const apexNs = isOrigin ? sets.get(typeNs) : undefined;
      if (apexNs !== undefined && isDifferent(apexNs))
        step = { ...step, nameServers: [...apexNs.records.values()], nameServerTtl: apexNs.ttl };
      const rest = isOrigin
        ? [...sets.values()].filter(({ type }) => type !== typeSoa && type !== typeNs && !extra.has(type))
        : [...sets.values()];
      if (!rest.some(isDifferent)) continue;
      owners.set(
        key,
        rest.flatMap((set) => toRecordSet(key, set)),
      );
    }
    return owners.size === 0 && Object.keys(step).length === 0 ? undefined : { owners, step };
  }

  #setsOf(name: Name): Map<number, DraftSet> {
    const key = nameToText(foldName(name));
    const known = this.#owners.get(key);
    if (known !== undefined) return known;
    const sets = new Map<number, DraftSet>();
    for (const before of this.#zone.recordSetsOf(key)) {
      const type = typeFromText(before.type);
      const records = new Map(
        before.data.map((text) => [rdataKey(type, rdataFromText(type, text)), text] as const),
      );
      sets.set(type, { type, before, ttl: before.ttl, records, changed: false });
    }
    this.#owners.set(key, sets);
    return sets;
  }
}

function isDifferent({ changed, before, ttl, records }: DraftSet): boolean {
  if (!changed) return false;
  if (before === undefined) return records.size > 0;
  return (
    ttl !== before.ttl ||
    records.size !== before.data.length ||
    [...records.values()].some((text, index) => text !== before.data[index])
  );
}

function toRecordSet(owner: string, set: DraftSet): RecordSet[] {
  const { before, type, ttl, records } = set;
  if (before !== undefined && !isDifferent(set)) return [before];
  if (records.size === 0) return [];
  const policy = policyOf(set);
  return [
    {
      name: before?.name ?? owner,
      type: typeToText(type),
      ttl,
      data: [...records.values()],
      ...(policy === undefined ? {} : { policy }),
    },
  ];
}

/** Drops a policy that refers to specific records. Address records then rotate, as in a zone file. */
function policyOf({ before, type }: DraftSet): AnswerPolicy | undefined {
  const policy = before?.policy;
  if (policy?.kind === "fixed" || policy?.kind === "rotate") return policy;
  return type === typeA || type === typeAaaa ? { kind: "rotate" } : undefined;
}
