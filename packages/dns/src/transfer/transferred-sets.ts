import type { Steps } from "@meridian/runtime/internal";
import { DnsError } from "../dns-error.ts";
import { typeToText } from "../message/codes.ts";
import { octetsKey } from "../message/octets.ts";
import { rdataToText } from "../message/rdata.ts";
import { typeA, typeAaaa, typeNs, typeSoa } from "../message/type-numbers.ts";
import { equalNames, foldName, nameToText, type Name } from "../name/name.ts";
import { ContentBuilder } from "../zone/content-builder.ts";
import { buildOwner, tooManyTypes, typesPerNameMax, type OwnerContent } from "../zone/record-check.ts";
import type { RecordSet } from "../zone/record-set.ts";
import { wireSetsOf } from "../zone/tree-sets.ts";
import type { WireRecord, ZoneDelta } from "../zone/wire-record.ts";
import { fixedPolicy, rdataKey, rotatePolicy, wireSetToText, type WireSet } from "../zone/wire-set.ts";
import type { WorkSlices } from "../zone/work-slices.ts";
import type { Zone, ZoneStep } from "../zone/zone.ts";
import { soaFromRecord } from "./soa-record.ts";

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

interface Edit {
  readonly side: "removed" | "added";
  readonly record: WireRecord;
}

/**
 * Applies an IXFR that ends at `soaRecord`. Only the last step changes the zone, and nothing else may change it meanwhile.
 *
 * @throws DnsError `BadTransfer` if a delta removes a missing record or adds an existing one, or the result is invalid
 */
export function* applyDeltas(zone: Zone, soaRecord: WireRecord, deltas: readonly ZoneDelta[]): Steps<void> {
  const { origin } = zone.tree;
  const destination = { origin, builder: new ContentBuilder(origin), signedElsewhere: true };
  const { serial, ...soa } = soaFromRecord(soaRecord);
  let step: ZoneStep = { serial, soa };
  const contents: OwnerContent[] = [];
  for (const edits of yield* editsByOwner(deltas)) {
    const name = foldName(edits[0]!.record.owner);
    let sets = yield* editSets(wireSetsOf(zone.tree, name), edits);
    if (equalNames(name, origin)) {
      const ns = sets.find(({ type }) => type === typeNs) ?? reject(name, "it would have no NS records");
      step = { ...step, nameServers: wireSetToText(name, ns).data, nameServerTtl: ns.ttl };
      sets = sets.filter(({ type }) => type !== typeNs && type !== typeSoa);
    }
    if (sets.length > typesPerNameMax) reject(name, tooManyTypes);
    contents.push(buildOwner({ name, sets }, destination, ({ message }) => reject(name, message)));
  }
  yield* zone.replaceInSteps({ contents, problems: [] }, step);
}

function* editsByOwner(deltas: readonly ZoneDelta[]): Steps<Iterable<Edit[]>> {
  const owners = new Map<string, Edit[]>();
  for (const delta of deltas)
    for (const side of ["removed", "added"] as const)
      for (const record of delta[side]) {
        yield;
        if (record.type === typeSoa) continue;
        const key = octetsKey(foldName(record.owner));
        if (owners.get(key)?.push({ side, record }) === undefined) owners.set(key, [{ side, record }]);
      }
  return owners.values();
}

function* editSets(before: readonly WireSet[], edits: readonly Edit[]): Steps<WireSet[]> {
  const sets = new Map<number, { ttl: number; readonly rdatas: Map<string, Uint8Array> }>();
  for (const { type, ttl, rdatas } of before) {
    yield;
    sets.set(type, { ttl, rdatas: new Map(rdatas.map((rdata) => [wireKey(type, rdata), rdata])) });
  }
  for (const { side, record } of edits) {
    yield;
    const { owner, type, ttl, rdata } = record;
    const key = wireKey(type, rdata);
    const set = sets.get(type) ?? { ttl, rdatas: new Map<string, Uint8Array>() };
    if (side === "added") {
      if (set.rdatas.has(key)) reject(owner, "an added record already exists");
      set.rdatas.set(key, rdata);
      set.ttl = Math.min(set.ttl, ttl);
    } else if (!set.rdatas.delete(key)) reject(owner, "a removed record does not exist");
    if (set.rdatas.size === 0) sets.delete(type);
    else sets.set(type, set);
  }
  return [...sets].map(([type, { ttl, rdatas }]) => ({
    type,
    ttl,
    rdatas: [...rdatas.values()],
    policy: rotating.has(typeToText(type)) ? rotatePolicy : fixedPolicy,
  }));
}

function reject(owner: Name, problem: string): never {
  throw new DnsError("BadTransfer", `cannot apply the IXFR to ${nameToText(owner)}: ${problem}`);
}

/** Adds a record to its owner's RRsets, unless it is a duplicate. */
function add(owners: Map<string, OwnerSets>, { owner, type, ttl, rdata }: WireRecord): void {
  const key = nameToText(foldName(owner));
  let sets = owners.get(key);
  if (sets === undefined) owners.set(key, (sets = new Map()));
  const mnemonic = typeToText(type);
  let set = sets.get(mnemonic);
  if (set === undefined) sets.set(mnemonic, (set = { name: nameToText(owner), ttl, data: new Map() }));
  else set.ttl = Math.min(set.ttl, ttl);
  const text = rdataToText(type, rdata);
  const known = dataKey(mnemonic, text);
  if (!set.data.has(known)) set.data.set(known, text);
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

function wireKey(type: number, rdata: Uint8Array): string {
  return namedTypes.has(typeToText(type)) ? rdataKey(type, rdata) : octetsKey(rdata);
}
