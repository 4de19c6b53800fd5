import { rcode } from "../message/header.ts";
import { OctetReader } from "../message/octets.ts";
import { rdataInMessageToWire } from "../message/rdata.ts";
import { readRecordFields } from "../message/record-fields.ts";
import { typeSoa } from "../message/type-numbers.ts";
import { readName } from "../message/wire-name.ts";
import type { Name } from "../name/name.ts";
import type { WireRecord } from "../zone/wire-record.ts";

/** A record in an UPDATE, with the names in `rdata` decompressed. */
export interface UpdateRecord extends WireRecord {
  /** Encodes the operation (RFC 2136 §2.4 and §2.5). */
  readonly class: number;
}

/** The sections of an UPDATE (RFC 2136 §2). */
export interface UpdateMessage {
  readonly zone: Name;
  readonly prerequisites: readonly UpdateRecord[];
  readonly updates: readonly UpdateRecord[];
}

/** The classes that encode operations: IN supplies a value; ANY and NONE test or delete (RFC 2136 §2.4, §2.5). */
export const updateClass = { in: 1, none: 254, any: 255 } as const;

/** Parses the zone section of an UPDATE. Returns a response code if it is invalid. */
export function readUpdateZone(message: Uint8Array): Name | number {
  return readSections(message, (zone) => zone);
}

/** Parses an UPDATE. Returns a response code if it is invalid. */
export function readUpdate(message: Uint8Array): UpdateMessage | number {
  return readSections(message, (zone, reader, [prerequisiteCount, updateCount]) => ({
    zone,
    prerequisites: readRecords(reader, prerequisiteCount, [updateClass.any, updateClass.none]),
    // In this section, NONE deletes a specific record and so needs valid RDATA.
    updates: readRecords(reader, updateCount, [updateClass.any]),
  }));
}

function readSections<T>(
  message: Uint8Array,
  readRest: (zone: Name, reader: OctetReader, counts: readonly [number, number]) => T,
): T | number {
  try {
    const reader = new OctetReader(message);
    reader.take(4);
    const zones = reader.uint16();
    const counts = [reader.uint16(), reader.uint16()] as const;
    reader.take(2);
    // RFC 2136 §3.1.1: the zone section has exactly one entry, of type SOA.
    if (zones !== 1) return rcode.formErr;
    const zone = readName(reader);
    if (reader.uint16() !== typeSoa) return rcode.formErr;
    if (reader.uint16() !== updateClass.in) return rcode.notAuth;
    return readRest(zone, reader, counts);
  } catch {
    return rcode.formErr;
  }
}

/** @param classesWithoutData classes whose records may have empty RDATA, regardless of type */
function readRecords(
  reader: OctetReader,
  count: number,
  classesWithoutData: readonly number[],
): UpdateRecord[] {
  const records: UpdateRecord[] = [];
  for (let index = 0; index < count; index++) {
    const owner = readName(reader);
    const { type, class: recordClass, ttl, rdata: octets } = readRecordFields(reader);
    const rdata =
      octets.remaining === 0 && classesWithoutData.includes(recordClass)
        ? new Uint8Array()
        : rdataInMessageToWire(type, octets);
    records.push({ owner, type, class: recordClass, ttl, rdata });
  }
  return records;
}
