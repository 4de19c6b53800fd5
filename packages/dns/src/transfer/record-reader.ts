import { DnsError } from "../dns-error.ts";
import { typeToText } from "../message/codes.ts";
import { OctetReader } from "../message/octets.ts";
import { rdataInMessageToWire } from "../message/rdata.ts";
import { readRecordFields } from "../message/record-fields.ts";
import { readName } from "../message/wire-name.ts";
import type { Name } from "../name/name.ts";
import { isMetaType } from "../zone/record-check.ts";
import type { WireRecord } from "../zone/wire-record.ts";
import type { BytePool } from "./byte-pool.ts";

export interface TransferMessage {
  readonly rcode: number;
  readonly truncated: boolean;
  readonly records: readonly WireRecord[];
}

const classIn = 1;

/**
 * Parses one message of a transfer and returns its answer section in wire format. The other sections are only checked
 * for completeness. The records are copied into `pool`, so the message buffer can be reused.
 *
 * @throws DnsError `BadMessage` if the message is malformed or has a record that is not allowed in a zone
 */
export function readTransferMessage(octets: Uint8Array, pool: BytePool): TransferMessage {
  const reader = new OctetReader(octets);
  reader.take(2);
  const flags = reader.uint16();
  const [questions, answers, authority, additional] = [
    reader.uint16(),
    reader.uint16(),
    reader.uint16(),
    reader.uint16(),
  ];
  for (let index = 0; index < questions; index++) {
    readName(reader);
    reader.take(4);
  }
  const records: WireRecord[] = [];
  const names: KnownNames = { pool, byOffset: new Map() };
  for (let index = 0; index < answers; index++) records.push(readRecord(reader, names));
  for (let index = 0; index < authority + additional; index++) {
    readName(reader);
    reader.take(8);
    reader.take(reader.uint16());
  }
  return { rcode: flags & 15, truncated: (flags & 0x0200) !== 0, records };
}

/** Owner names by message offset, so that records with the same owner share one object. */
interface KnownNames {
  readonly pool: BytePool;
  readonly byOffset: Map<number, Name>;
}

function readOwner(reader: OctetReader, { pool, byOffset }: KnownNames): Name {
  const { octets, at } = reader;
  const isPointer = at + 1 < reader.end && octets[at]! >= 0xc0;
  const offset = isPointer ? ((octets[at]! & 0x3f) << 8) | octets[at + 1]! : at;
  // A cached offset was read earlier, so the pointer is known to point backward.
  const known = isPointer ? byOffset.get(offset) : undefined;
  if (known !== undefined) {
    reader.at += 2;
    return known;
  }
  const owner = pool.keep(readName(reader));
  byOffset.set(offset, owner);
  return owner;
}

function readRecord(reader: OctetReader, names: KnownNames): WireRecord {
  const owner = readOwner(reader, names);
  const { type, class: recordClass, ttl, rdata } = readRecordFields(reader);
  if (isMetaType(type))
    throw new DnsError("BadMessage", `record type ${typeToText(type)} is not allowed in a zone transfer`);
  if (recordClass !== classIn)
    throw new DnsError("BadMessage", `unexpected record class ${recordClass} in a transfer of class IN`);
  return { owner, type, ttl, rdata: names.pool.keep(rdataInMessageToWire(type, rdata)) };
}
