import { OctetReader } from "./octets.ts";

/** The fields that follow a record's owner name in a message (RFC 1035 §4.1.3). */
export interface RecordFields {
  readonly type: number;
  readonly class: number;
  /** In seconds. A value with the most significant bit set is read as 0 (RFC 2181 §8). */
  readonly ttl: number;
  /** A reader limited to the RDATA. Compression pointers resolve against the whole message. */
  readonly rdata: OctetReader;
}

/** Reads the fields and advances past the record. @throws DnsError `BadMessage` if the record is truncated */
export function readRecordFields(reader: OctetReader): RecordFields {
  const type = reader.uint16();
  const recordClass = reader.uint16();
  const ttl = reader.uint32();
  const length = reader.uint16();
  const start = reader.at;
  reader.take(length);
  return {
    type,
    class: recordClass,
    ttl: ttl > 0x7fff_ffff ? 0 : ttl,
    rdata: new OctetReader(reader.octets, start, start + length),
  };
}
