import type { ObjectReading } from "../client/object-reading.ts";
import { ResponseCursor } from "./response-cursor.ts";

const metadataTag = 0x0a;
const managedFieldsNumber = 17;
/** Maximum size of the metadata field's tag and length. */
const headBytesMax = 6;

/** Removes `metadata.managedFields` from encoded objects. Fields are length-delimited, so nothing is decoded. */
export class ManagedFieldsRemover {
  readonly #cursor = new ResponseCursor();
  #bytes: Buffer = Buffer.alloc(0);

  /**
   * The result is valid until the next call. Returns `undefined` if the entries are not contiguous, which API servers
   * never produce.
   *
   * @throws ControllerError `MalformedResponse`
   */
  remove(reading: ObjectReading): ObjectReading | undefined {
    const { octets: bytes, start, end } = reading;
    const cursor = this.#cursor;
    cursor.reset(bytes, start, end);
    for (let from = start; cursor.at < end; from = cursor.at) {
      const tag = cursor.size();
      if (tag !== metadataTag) {
        cursor.skip(tag);
        continue;
      }
      const bodyEnd = cursor.delimited();
      const bodyAt = cursor.at;
      cursor.end = bodyEnd;
      const cut = managedFieldsIn(cursor);
      if (cut === "none") return reading;
      return cut === undefined ? undefined : this.#without(cut, { reading, from, bodyAt, bodyEnd });
    }
    return reading;
  }

  #without(cut: Range, metadata: MetadataPlace): ObjectReading {
    const { reading, from, bodyAt, bodyEnd } = metadata;
    const { octets: bytes, start, end, format, key, version } = reading;
    if (this.#bytes.length < end - start + headBytesMax) {
      this.#bytes = Buffer.allocUnsafeSlow(2 * (end - start + headBytesMax));
    }
    const to = this.#bytes;
    const removed = cut.end - cut.start;
    let filled = bytes.copy(to, 0, start, from);
    to[filled++] = metadataTag;
    let length = bodyEnd - bodyAt - removed;
    for (; length >= 0x80; length = Math.floor(length / 0x80)) to[filled++] = (length & 0x7f) | 0x80;
    to[filled++] = length;
    const moved = filled - bodyAt;
    filled += bytes.copy(to, filled, bodyAt, cut.start);
    filled += bytes.copy(to, filled, cut.end, end);
    const uidMoved = reading.uidStart < cut.start ? moved : moved - removed;
    return {
      octets: to,
      start: 0,
      end: filled,
      format,
      key,
      version,
      uidStart: reading.uidStart + uidMoved,
      uidEnd: reading.uidEnd + uidMoved,
    };
  }
}

interface Range {
  readonly start: number;
  readonly end: number;
}

/** The position of an object's metadata: `from` is its tag, and `bodyAt` to `bodyEnd` its fields. */
interface MetadataPlace {
  readonly reading: ObjectReading;
  readonly from: number;
  readonly bodyAt: number;
  readonly bodyEnd: number;
}

/** Finds the contiguous `managedFields` entries in the cursor's remaining range. */
function managedFieldsIn(cursor: ResponseCursor): Range | "none" | undefined {
  let start = 0;
  let end = 0;
  while (cursor.at < cursor.end) {
    const from = cursor.at;
    const tag = cursor.size();
    cursor.skip(tag);
    if (tag >>> 3 !== managedFieldsNumber) continue;
    if (end === 0) start = from;
    else if (end !== from) return undefined;
    end = cursor.at;
  }
  return end === 0 ? "none" : { start, end };
}
