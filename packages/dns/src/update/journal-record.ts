import { createHash } from "node:crypto";
import type { DiskReader } from "@meridian/runtime";
import { equalOctets, OctetReader, OctetWriter } from "../message/octets.ts";

/** `MUJ1` in ASCII. It starts every record, so that intact records can be found after corruption. */
const mark = Uint8Array.of(0x4d, 0x55, 0x4a, 0x31);
const checksumBytes = 8;
/** Mark, length, checksum. */
const headerBytes = mark.length + 4 + checksumBytes;
const windowBytes = 256 * 1024;

export function composeJournalRecord(payload: Uint8Array): Uint8Array {
  const writer = new OctetWriter(headerBytes + payload.length);
  writer.octets(mark);
  writer.uint32(payload.length);
  writer.octets(checksumOf(payload));
  writer.octets(payload);
  return writer.take();
}

/** Passes each intact record and its offset to `take`, with only a part of the file in memory. */
export async function scanJournal(
  reader: Pick<DiskReader, "read">,
  take: (payload: Uint8Array, at: number) => Promise<void> | void,
): Promise<{ readonly wholeOctets: number; readonly tornOctets: number; readonly isCorrupt: boolean }> {
  for (let start = 0, length = windowBytes; ;) {
    const bytes = await reader.read(start, length);
    const records = new JournalRecords(bytes);
    for (let at = 0, payload; (payload = records.next()) !== undefined; at = records.wholeOctets)
      await take(payload, start + at);
    start += records.wholeOctets;
    if (bytes.length < length)
      return { wholeOctets: start, tornOctets: records.tornOctets, isCorrupt: records.isCorrupt };
    // The next record is larger than the window, or it is invalid and the rest of the file shows why.
    length = records.wholeOctets === 0 ? 2 * length : windowBytes;
  }
}

/** Reads a journal's records in order, stopping at the first incomplete or corrupt one. */
class JournalRecords {
  readonly #bytes: Uint8Array;
  #wholeOctets = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  /** Total size of the records read so far, which is the offset of the next one. */
  get wholeOctets(): number {
    return this.#wholeOctets;
  }

  /** Returns the next payload, or `undefined` if no intact record follows. */
  next(): Uint8Array | undefined {
    const payload = readRecordAt(this.#bytes, this.#wholeOctets);
    if (payload !== undefined) this.#wholeOctets += headerBytes + payload.length;
    return payload;
  }

  /**
   * Whether an intact record follows an invalid one. A crash can only tear the end of the file, so this indicates
   * corruption. Valid after `next` has returned `undefined`.
   */
  get isCorrupt(): boolean {
    const bytes = this.#bytes;
    for (let at = this.#wholeOctets + 1; at + headerBytes <= bytes.length; at++) {
      if (bytes[at] === mark[0] && readRecordAt(bytes, at) !== undefined) return true;
    }
    return false;
  }

  /**
   * Bytes after the last intact record, or 0 if they are all preallocated zeros. Valid after `next` has returned
   * `undefined`.
   */
  get tornOctets(): number {
    const torn = this.#bytes.subarray(this.#wholeOctets);
    return torn.some((byte) => byte !== 0) ? torn.length : 0;
  }
}

function readRecordAt(bytes: Uint8Array, at: number): Uint8Array | undefined {
  if (at + headerBytes > bytes.length) return undefined;
  const reader = new OctetReader(bytes, at);
  if (!equalOctets(reader.take(mark.length), mark)) return undefined;
  const length = reader.uint32();
  const checksum = reader.take(checksumBytes);
  if (length > reader.remaining) return undefined;
  const payload = reader.take(length);
  return equalOctets(checksum, checksumOf(payload)) ? payload : undefined;
}

function checksumOf(payload: Uint8Array): Uint8Array {
  return new Uint8Array(createHash("sha256").update(payload).digest()).subarray(0, checksumBytes);
}
