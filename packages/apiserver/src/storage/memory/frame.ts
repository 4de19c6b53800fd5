import { crc32 } from "node:zlib";

/**
 * Logs and snapshots consist of frames:
 *
 * ```text
 * magic (4)  length of payload (4)  CRC-32 of length and payload (4)  payload
 * ```
 *
 * Integers are big-endian. The checksum is seeded with the file's nonce, so that user data that looks like a frame is
 * not mistaken for one.
 */
export const frameHeaderBytes = 12;

/** Well above the largest group: 8 MiB plus one 4 MiB value. */
const payloadBytesMax = 64 * 1_024 * 1_024;

const magic: Buffer = Buffer.from([0x89, 0x4d, 0x52, 0x46]);

/** Fills in the header, for which the first `frameHeaderBytes` bytes must be reserved. Returns the same buffer. */
export function sealFrame(frame: Buffer, nonce: number): Buffer {
  magic.copy(frame, 0);
  frame.writeUInt32BE(frame.length - frameHeaderBytes, 4);
  frame.writeUInt32BE(checksum(frame, nonce), 8);
  return frame;
}

/** Returns the payload of the frame at `offset`, or `undefined` if there is no complete, valid frame. */
export function readFrame(file: Buffer, offset: number, nonce: number): Buffer | undefined {
  if (offset + frameHeaderBytes > file.length) return undefined;
  if (magic.compare(file, offset, offset + 4) !== 0) return undefined;
  const length = file.readUInt32BE(offset + 4);
  const end = offset + frameHeaderBytes + length;
  if (length === 0 || length > payloadBytesMax || end > file.length) return undefined;
  if (checksum(file.subarray(offset, end), nonce) !== file.readUInt32BE(offset + 8)) return undefined;
  return file.subarray(offset + frameHeaderBytes, end);
}

/** Returns the position of the first valid frame at or after `offset`, or `undefined`. */
export function findFrame(file: Buffer, offset: number, nonce: number): number | undefined {
  for (let at = file.indexOf(magic, offset); at !== -1; at = file.indexOf(magic, at + 1)) {
    if (readFrame(file, at, nonce) !== undefined) return at;
  }
  return undefined;
}

function checksum(frame: Buffer, nonce: number): number {
  return crc32(frame.subarray(frameHeaderBytes), crc32(frame.subarray(4, 8), nonce));
}
