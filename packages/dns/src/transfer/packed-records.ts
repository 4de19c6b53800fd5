import type { Steps } from "@meridian/runtime/internal";
import type { WireRecord } from "../zone/wire-record.ts";

/** Offsets in the header of a packed record. The owner and the RDATA follow it. */
const header = { type: 0, ttl: 2, ownerLength: 6, rdataLength: 7, end: 9 };

/** Packs records into a string with one character per byte, which takes less memory than a short buffer. */
export function packRecords(records: readonly WireRecord[]): string {
  const bytes = Buffer.allocUnsafe(
    records.reduce((sum, { owner, rdata }) => sum + header.end + owner.length + rdata.length, 0),
  );
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let at = 0;
  for (const { owner, type, ttl, rdata } of records) {
    view.setUint16(at + header.type, type);
    view.setUint32(at + header.ttl, ttl);
    view.setUint8(at + header.ownerLength, owner.length);
    view.setUint16(at + header.rdataLength, rdata.length);
    bytes.set(owner, at + header.end);
    bytes.set(rdata, at + header.end + owner.length);
    at += header.end + owner.length + rdata.length;
  }
  return bytes.toString("latin1");
}

export function* unpackRecords(packed: string): Steps<readonly WireRecord[]> {
  const bytes = new Uint8Array(Buffer.from(packed, "latin1"));
  const view = new DataView(bytes.buffer);
  const records: WireRecord[] = [];
  for (let at = 0; at < bytes.length;) {
    const rdataAt = at + header.end + view.getUint8(at + header.ownerLength);
    const end = rdataAt + view.getUint16(at + header.rdataLength);
    records.push({
      owner: bytes.subarray(at + header.end, rdataAt),
      type: view.getUint16(at + header.type),
      ttl: view.getUint32(at + header.ttl),
      rdata: bytes.subarray(rdataAt, end),
    });
    at = end;
    yield;
  }
  return records;
}
