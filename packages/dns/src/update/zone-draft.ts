import { typeToText } from "../message/codes.ts";
import { rdataToText } from "../message/rdata.ts";
import { typeA, typeAaaa, typeNs, typeSoa } from "../message/type-numbers.ts";
import { equalNames, foldName, nameFromText, nameToText, type Name } from "../name/name.ts";
import type { AnswerPolicy, RecordSet } from "../zone/record-set.ts";
import { isNewerSerial } from "../zone/serial.ts";
import { storedSetsOf, type StoredSet } from "../zone/tree-sets.ts";
import type { WireRecord } from "../zone/wire-record.ts";
import { rdataKey, wireSetToText } from "../zone/wire-set.ts";
import type { Zone, ZoneStep } from "../zone/zone.ts";
import type { ZoneSoa } from "../zone/zone-apex.ts";
import type { UpdateWork } from "./update-work.ts";

export type DraftedZone = Pick<Zone, "origin" | "soa" | "tree" | "apexExtraTypes" | "isObserved">;

export interface ZoneChange {
  /** The complete new RRsets of each changed owner, excluding the apex's SOA, NS and DNSSEC key RRsets. */
  readonly owners: ReadonlyMap<string, readonly RecordSet[]>;
  /** The changed SOA fields and apex NS RRset, and the serial if the update supplied a new SOA. */
  readonly step: ZoneStep;
}

/** Memory per stored byte of an RRset that is read: as text, and while it is decoded. */
const readCost = { kept: 4, peak: 16 };
/** Memory per record: for its key, while it is rebuilt and journaled, and in the delta for the zone's listeners. */
const recordCost = { key: 96, write: 96, delta: 256 };
/** Memory per RRset of a name that the update mentions. */
const setCost = 256;
/** The copies of a record's text in the journal entry and the zone. */
const writeCopies = 6;

/** An RRset being edited. */
interface DraftSet {
  readonly owner: Name;
  readonly type: number;
  readonly stored: StoredSet | undefined;
  /** The decoded `stored`. Built on first use, because prerequisites and deletions rarely need it. */
  before?: RecordSet;
  ttl: number;
  /** Keyed by `rdataKey`. Built on first use, because most RRsets of a name stay as in `before`. */
  records?: Map<string, string>;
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

  /** Returns the number of records in an RRset, without decoding them. */
  count(owner: Name, type: number): number {
    const set = this.#setsOf(owner).get(type);
    return set === undefined ? 0 : sizeOf(set);
  }

  /** Whether an RRset has the record with this `rdataKey`. */
  has(owner: Name, type: number, key: string): boolean {
    const set = this.#setsOf(owner).get(type);
    return set !== undefined && this.#recordsOf(set).has(key);
  }

  /** Adds a record if it is new, and sets the TTL of its whole RRset (RFC 2181 §5.2). */
  add(owner: Name, { type, ttl, rdata }: Omit<WireRecord, "owner">): void {
    const sets = this.#setsOf(owner);
    const set = sets.getOrInsert(type, {
      owner: foldName(owner),
      type,
      stored: undefined,
      ttl,
      changed: true,
    });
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
    const isDifferent = (set: DraftSet): boolean => this.#isDifferent(set);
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
        rest.flatMap((set) => this.#toRecordSet(key, set)),
      );
      // The caller rebuilds all RRsets of a name at once.
      this.#work.add(
        0,
        readCost.peak * rest.reduce((sum, set) => sum + (set.before ? set.stored!.bytes : 0), 0),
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
    const sets = new Map<number, DraftSet>();
    for (const stored of storedSetsOf(this.#zone.tree, folded))
      sets.set(stored.type, { owner: folded, type: stored.type, stored, ttl: stored.ttl, changed: false });
    this.#work.add(setCost * sets.size);
    this.#owners.set(key, sets);
    return sets;
  }

  /** Decodes `set.before`, and returns its records in wire format. */
  #read(set: DraftSet): readonly Uint8Array[] {
    const { owner, stored } = set;
    if (stored === undefined) return [];
    this.#work.add(readCost.kept * stored.bytes, readCost.peak * stored.bytes);
    const wire = stored.read();
    set.before = wireSetToText(owner, wire);
    return wire.rdatas;
  }

  #before(set: DraftSet): RecordSet | undefined {
    if (set.before === undefined) this.#read(set);
    return set.before;
  }

  #recordsOf(set: DraftSet): Map<string, string> {
    if (set.records !== undefined) return set.records;
    const rdatas = this.#read(set);
    const { type, before: { data = [] } = {} } = set;
    this.#work.add(data.reduce((bytes, text) => bytes + recordCost.key + text.length, 0));
    return (set.records = new Map(data.map((text, index) => [rdataKey(type, rdatas[index]!), text])));
  }

  #isDifferent(set: DraftSet): boolean {
    const { changed, stored, ttl, records } = set;
    if (!changed || records === undefined) return false;
    if (stored === undefined) return records.size > 0;
    if (ttl !== stored.ttl || records.size !== stored.count) return true;
    const { data } = this.#before(set)!;
    return records.values().some((text, index) => text !== data[index]);
  }

  #toRecordSet(name: string, set: DraftSet): RecordSet[] {
    const { stored, type, ttl, records } = set;
    if (stored !== undefined && !this.#isDifferent(set)) return [this.#before(set)!];
    if (records === undefined || records.size === 0) return [];
    const policy = policyOf(type, this.#before(set)?.policy);
    const data = [...records.values()];
    return [{ name, type: typeToText(type), ttl, data, ...(policy === undefined ? {} : { policy }) }];
  }
}

function sizeOf({ stored, records }: DraftSet): number {
  return records?.size ?? stored?.count ?? 0;
}

/** Drops a policy that refers to specific records. Address records then rotate, as in a zone file. */
function policyOf(type: number, policy: AnswerPolicy | undefined): AnswerPolicy | undefined {
  if (policy?.kind === "fixed" || policy?.kind === "rotate") return policy;
  return type === typeA || type === typeAaaa ? { kind: "rotate" } : undefined;
}
