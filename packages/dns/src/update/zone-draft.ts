import { typeFromText, typeToText } from "../message/codes.ts";
import { rdataFromText, rdataToText } from "../message/rdata.ts";
import { typeA, typeAaaa, typeNs, typeSoa } from "../message/type-numbers.ts";
import { equalNames, foldName, nameFromText, nameToText, type Name } from "../name/name.ts";
import type { AnswerPolicy, RecordSet } from "../zone/record-set.ts";
import { isNewerSerial } from "../zone/serial.ts";
import { storedBytesOf } from "../zone/tree-sets.ts";
import type { WireRecord } from "../zone/wire-record.ts";
import { rdataKey } from "../zone/wire-set.ts";
import type { Zone, ZoneStep } from "../zone/zone.ts";
import type { ZoneSoa } from "../zone/zone-apex.ts";
import type { UpdateWork } from "./update-work.ts";

export type DraftedZone = Pick<
  Zone,
  "origin" | "soa" | "tree" | "recordSetsOf" | "apexExtraTypes" | "isObserved"
>;

export interface ZoneChange {
  /** The complete new RRsets of each changed owner, excluding the apex's SOA, NS and DNSSEC key RRsets. */
  readonly owners: ReadonlyMap<string, readonly RecordSet[]>;
  /** The changed SOA fields and apex NS RRset, and the serial if the update supplied a new SOA. */
  readonly step: ZoneStep;
}

/** Memory per stored byte of a name that is read: as text, and while it is decoded. */
const readCost = { kept: 4, peak: 16 };
/** Memory per record: for its key, while it is rebuilt and journaled, and in the delta for the zone's listeners. */
const recordCost = { key: 96, write: 96, delta: 256 };
/** The copies of a record's text in the journal entry and the zone. */
const writeCopies = 6;

/** An RRset being edited. */
interface DraftSet {
  readonly type: number;
  readonly before: RecordSet | undefined;
  ttl: number;
  /** Keyed by `rdataKey`. Built on first use, because most RRsets of a name stay as in `before`. */
  records: Map<string, string> | undefined;
  changed: boolean;
}

/**
 * A copy-on-write view of the names that an update touches. Only those names are read, so the cost does not depend on
 * the size of the zone. The zone is unchanged until the caller applies the result of `changes`. Methods throw
 * DnsError `TooLarge` before they allocate more than `work` allows.
 */
export class ZoneDraft {
  readonly #zone: DraftedZone;
  readonly #origin: Name;
  readonly #owners = new Map<string, Map<number, DraftSet>>();
  #soa: ZoneSoa | undefined;
  readonly #work: UpdateWork;
  /** An upper bound for the records that the change removes and adds. */
  #deltaRecords = 0;

  constructor(zone: DraftedZone, work: UpdateWork) {
    this.#work = work;
    this.#zone = zone;
    this.#origin = nameFromText(zone.origin);
  }

  isApex(owner: Name): boolean {
    return equalNames(owner, this.#origin);
  }

  types(owner: Name): number[] {
    const sets = this.#setsOf(owner);
    return [...sets.values()].filter((set) => sizeOf(set) > 0).map((set) => set.type);
  }

  /** Returns the `rdataKey` of each record in an RRset, or `undefined` if it is empty. */
  keys(owner: Name, type: number): ReadonlySet<string> | undefined {
    const set = this.#setsOf(owner).get(type);
    return set === undefined || sizeOf(set) === 0 ? undefined : new Set(this.#recordsOf(set).keys());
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
    const records = this.#recordsOf(set);
    if (records.has(key) && set.ttl === ttl) return;
    this.#deltaRecords += set.ttl === ttl ? 1 : 1 + 2 * records.size;
    if (!records.has(key)) records.set(key, rdataToText(type, rdata));
    set.ttl = ttl;
    set.changed = true;
  }

  /** Removes a record regardless of its TTL. */
  remove(owner: Name, type: number, rdata: Uint8Array): void {
    const set = this.#setsOf(owner).get(type);
    if (set === undefined || !this.#recordsOf(set).delete(rdataKey(type, rdata))) return;
    this.#deltaRecords++;
    set.changed = true;
  }

  removeSet(owner: Name, type: number): void {
    const set = this.#setsOf(owner).get(type);
    if (set === undefined) return;
    this.#deltaRecords += sizeOf(set);
    set.records = new Map();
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
        step = { ...step, nameServers: [...this.#recordsOf(apexNs).values()], nameServerTtl: apexNs.ttl };
      const rest = isOrigin
        ? [...sets.values()].filter(({ type }) => type !== typeSoa && type !== typeNs && !extra.has(type))
        : [...sets.values()];
      if (!rest.some(isDifferent)) continue;
      owners.set(
        key,
        rest.flatMap((set) => toRecordSet(key, set)),
      );
    }
    let bytes = this.#zone.isObserved ? recordCost.delta * this.#deltaRecords : 0;
    for (const sets of owners.values())
      for (const { data } of sets)
        for (const text of data) bytes += recordCost.write + writeCopies * text.length;
    this.#work.add(bytes);
    return owners.size === 0 && Object.keys(step).length === 0 ? undefined : { owners, step };
  }

  #setsOf(name: Name): Map<number, DraftSet> {
    const folded = foldName(name);
    const key = nameToText(folded);
    const known = this.#owners.get(key);
    if (known !== undefined) return known;
    const storedBytes = storedBytesOf(this.#zone.tree, folded);
    this.#work.add(readCost.kept * storedBytes, readCost.peak * storedBytes);
    const sets = new Map<number, DraftSet>();
    for (const before of this.#zone.recordSetsOf(key)) {
      const type = typeFromText(before.type);
      sets.set(type, { type, before, ttl: before.ttl, records: undefined, changed: false });
    }
    this.#owners.set(key, sets);
    return sets;
  }

  #recordsOf(set: DraftSet): Map<string, string> {
    if (set.records !== undefined) return set.records;
    const { type, before: { data = [] } = {} } = set;
    this.#work.add(data.reduce((bytes, text) => bytes + recordCost.key + text.length, 0));
    return (set.records = new Map(data.map((text) => [rdataKey(type, rdataFromText(type, text)), text])));
  }
}

function sizeOf({ before, records }: DraftSet): number {
  return records?.size ?? before?.data.length ?? 0;
}

function isDifferent({ changed, before, ttl, records }: DraftSet): boolean {
  if (!changed || records === undefined) return false;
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
  if (records === undefined || records.size === 0) return [];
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
