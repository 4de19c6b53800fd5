import { DnsError } from "../dns-error.ts";
import { typeToText } from "../message/codes.ts";
import { rdataToText } from "../message/rdata.ts";
import { typeA, typeAaaa, typeSoa } from "../message/type-numbers.ts";
import { foldName, nameToText } from "../name/name.ts";
import type { RecordSet } from "../zone/record-set.ts";
import type { WireRecord, ZoneDelta } from "../zone/wire-record.ts";
import type { WorkSlices } from "../zone/work-slices.ts";
import type { Zone } from "../zone/zone.ts";

type OwnerSets = Map<string, OpenSet>;

interface OpenSet {
  readonly name: string;
  ttl: number;
  /** RDATA in presentation format, keyed by `dataKey`. */
  readonly data: Map<string, string>;
}

/**
 * Groups records into RRsets, in order of first appearance and without the SOA. If TTLs differ within an RRset, the
 * lowest is used (RFC 2181 §5.2).
 *
 * @throws DnsError `BadMessage` if RDATA is invalid for its type
 */
export async function toRecordSets(records: Iterable<WireRecord>, slices?: WorkSlices): Promise<RecordSet[]> {
  const owners = new Map<string, OwnerSets>();
  for (const record of records) {
    if (record.type !== typeSoa) add(owners, record);
    const pause = slices?.step();
    if (pause !== undefined) await pause;
  }
  const sets: RecordSet[] = [];
  for (const open of owners.values()) {
    sets.push(...closeSets(open));
    const pause = slices?.step();
    if (pause !== undefined) await pause;
  }
  return sets;
}

/**
 * Computes the new RRsets of every owner that the deltas change, for `Zone.replace`. A deleted owner maps to an empty
 * list. The SOA is omitted, and the zone is not modified.
 *
 * @throws DnsError `BadTransfer` if a delta removes a missing record or adds an existing one, which means that it does
 * not apply to this zone
 */
export function applyDeltas(
  zone: Pick<Zone, "recordSetsOf">,
  deltas: readonly ZoneDelta[],
): ReadonlyMap<string, readonly RecordSet[]> {
  const owners = new Map<string, OwnerSets>();
  const open = ({ owner, type }: WireRecord): string => {
    const key = ownerKey(owner);
    if (!owners.has(key)) owners.set(key, openSets(zone.recordSetsOf(key)));
    return `${key} ${typeToText(type)}`;
  };
  for (const { removed, added, fromSerial, toSerial } of deltas) {
    const differs = (record: string, what: string): DnsError =>
      new DnsError(
        "BadTransfer",
        `the IXFR delta from serial ${fromSerial} to ${toSerial} ${what}: ${record}`,
      );
    for (const record of removed) {
      if (record.type === typeSoa) continue;
      const text = open(record);
      const sets = owners.get(ownerKey(record.owner))!;
      const type = typeToText(record.type);
      const set = sets.get(type);
      if (set?.data.delete(dataKey(type, rdataToText(record.type, record.rdata))) !== true)
        throw differs(text, "removes a record that does not exist");
      if (set.data.size === 0) sets.delete(type);
    }
    for (const record of added) {
      if (record.type === typeSoa) continue;
      const text = open(record);
      if (!add(owners, record)) throw differs(text, "adds a record that already exists");
    }
  }
  return new Map([...owners].map(([owner, sets]) => [owner, closeSets(sets)]));
}

/** Adds a record to its owner's RRsets. Returns false for a duplicate. */
function add(owners: Map<string, OwnerSets>, { owner, type, ttl, rdata }: WireRecord): boolean {
  const key = ownerKey(owner);
  let sets = owners.get(key);
  if (sets === undefined) owners.set(key, (sets = new Map()));
  const mnemonic = typeToText(type);
  let set = sets.get(mnemonic);
  if (set === undefined) sets.set(mnemonic, (set = { name: nameToText(owner), ttl, data: new Map() }));
  else set.ttl = Math.min(set.ttl, ttl);
  const text = rdataToText(type, rdata);
  const known = dataKey(mnemonic, text);
  if (set.data.has(known)) return false;
  set.data.set(known, text);
  return true;
}

function openSets(sets: readonly RecordSet[]): OwnerSets {
  const open: OwnerSets = new Map();
  for (const { name, type, ttl, data } of sets) {
    if (type === "SOA") continue;
    open.set(type, { name, ttl, data: new Map(data.map((text) => [dataKey(type, text), text])) });
  }
  return open;
}

function closeSets(sets: OwnerSets): RecordSet[] {
  return [...sets].map(([type, { name, ttl, data }]) => ({
    name,
    type,
    ttl,
    data: [...data.values()],
    ...(rotating.has(type) ? { policy: { kind: "rotate" as const } } : {}),
  }));
}

/** Address records rotate, as they do when loaded from a zone file. */
const rotating: ReadonlySet<string> = new Set([typeToText(typeA), typeToText(typeAaaa)]);

/** Types whose RDATA is compared case-insensitively, because a primary's name compression may change its case. */
const namedTypes: ReadonlySet<string> = new Set(["NS", "CNAME", "DNAME", "PTR", "MX", "SRV"]);

function dataKey(type: string, text: string): string {
  return namedTypes.has(type) ? text.toLowerCase() : text;
}

function ownerKey(owner: Uint8Array): string {
  return nameToText(foldName(owner));
}
