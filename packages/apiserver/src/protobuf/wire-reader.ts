/** The body is not valid protobuf or exceeds a limit. */
export class WireError extends Error {
  override readonly name = "WireError";
}

/** The undecoded value of a field, by wire type. */
export type WireValue =
  | { readonly kind: "varint"; readonly value: bigint }
  | { readonly kind: "fixed64"; readonly bytes: Uint8Array }
  | { readonly kind: "fixed32"; readonly bytes: Uint8Array }
  | { readonly kind: "bytes"; readonly bytes: Uint8Array };

/** Reads the fields of one message in order. @throws WireError */
export function* readFields(bytes: Uint8Array): Generator<readonly [number: number, value: WireValue]> {
  const cursor = { bytes, at: 0 };
  while (cursor.at < bytes.length) {
    const tag = readVarint(cursor);
    const number = Number(tag >> 3n);
    if (number < 1 || number > 0x1fff_ffff) throw new WireError(`field number ${number} is out of range`);
    switch (Number(tag & 7n)) {
      case 0:
        yield [number, { kind: "varint", value: readVarint(cursor) }];
        break;
      case 1:
        yield [number, { kind: "fixed64", bytes: take(cursor, 8) }];
        break;
      case 2:
        yield [number, { kind: "bytes", bytes: take(cursor, Number(readVarint(cursor))) }];
        break;
      case 5:
        yield [number, { kind: "fixed32", bytes: take(cursor, 4) }];
        break;
      default:
        throw new WireError(`wire type ${Number(tag & 7n)} is not supported`);
    }
  }
}

interface Cursor {
  readonly bytes: Uint8Array;
  at: number;
}

function readVarint(cursor: Cursor): bigint {
  let value = 0n;
  for (let shift = 0n; shift < 70n; shift += 7n) {
    const byte = cursor.bytes[cursor.at];
    if (byte === undefined) throw new WireError("unexpected end of message in a varint");
    cursor.at++;
    value |= BigInt(byte & 0x7f) << shift;
    if (byte < 0x80) return BigInt.asUintN(64, value);
  }
  throw new WireError("varint is longer than 10 bytes");
}

function take(cursor: Cursor, length: number): Uint8Array {
  const end = cursor.at + length;
  if (!(end <= cursor.bytes.length)) throw new WireError("unexpected end of message in a field");
  const taken = cursor.bytes.subarray(cursor.at, end);
  cursor.at = end;
  return taken;
}
