/** Encodes strings as protobuf fields 1, 2 and so on, in an uncompressed gRPC frame. */
export function grpcMessage(fields: readonly string[]): Buffer {
  const message = Buffer.concat(fields.map((text, at) => field(at + 1, text)));
  const head = Buffer.alloc(5);
  head.writeUInt32BE(message.length, 1);
  return Buffer.concat([head, message]);
}

/** Encodes a length-delimited protobuf field (wire type 2). */
function field(number: number, text: string): Buffer {
  const bytes = Buffer.from(text);
  const length: number[] = [];
  for (let rest = bytes.length; ; rest >>>= 7) {
    length.push(rest > 127 ? (rest & 127) | 128 : rest);
    if (rest <= 127) break;
  }
  return Buffer.concat([Buffer.from([(number << 3) | 2, ...length]), bytes]);
}
