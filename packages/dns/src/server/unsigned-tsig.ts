import { OctetReader, writeUint16 } from "../message/octets.ts";
import { readName } from "../message/wire-name.ts";
import type { Query } from "./query.ts";
import type { Response } from "./response.ts";

const badKey = 17;

/**
 * Appends a TSIG record with error BADKEY (RFC 8945 §5.2.1). It has no MAC, because the key is unknown. Does nothing if
 * the request's TSIG record is malformed or the response has no room.
 */
export function writeUnknownKey(query: Query, response: Response): void {
  try {
    const message = query.input.subarray(query.start, query.end);
    const key = readName(new OctetReader(message, query.signatureAt - query.start));
    const reader = new OctetReader(message, query.signatureFieldsAt - query.start + 10);
    const algorithm = readName(reader);
    const timeAndFudge = reader.take(8);
    const macLength = reader.uint16();
    reader.take(macLength);
    const originalId = reader.take(2);
    const dataLength = algorithm.length + 16;
    const { output } = response;
    let { at } = response;
    if (at + key.length + 10 + dataLength > response.limit) return;
    output.set(key, at);
    at += key.length;
    for (const value of [250, 255, 0, 0, dataLength]) at = writeUint16(output, at, value);
    output.set(algorithm, at);
    at += algorithm.length;
    output.set(timeAndFudge, at);
    at = writeUint16(output, at + 8, 0);
    output.set(originalId, at);
    at = writeUint16(output, at + 2, badKey);
    response.at = writeUint16(output, at, 0);
    response.additional++;
  } catch {
    // A malformed TSIG has no key to name.
  }
}
