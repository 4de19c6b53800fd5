import { metadataOf, type KubeObject, type ObjectLike } from "@meridian/kube";
import { freeBytes } from "@meridian/runtime/internal";
import { isWhiteSpace, memberOf, skipValue, unsure } from "../client/json-scan.ts";
import type { ObjectReading } from "../client/object-reading.ts";
import { largeObjectBytes } from "../large-objects.ts";

/**
 * A transform that removes `metadata.managedFields`, about a third of a typical object and needed only for server-side
 * apply. Updating an object without them leaves the server's unchanged. Informers recognize this transform and apply it
 * without decoding, so it is nearly free.
 */
export function dropManagedFields<T extends ObjectLike = KubeObject>(object: T): T {
  const { managedFields: _, ...metadata } = metadataOf(object);
  return { ...object, metadata };
}

const comma = 0x2c;
const openBrace = 0x7b;
const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text);
const metadataName: Uint8Array = bytesOf('metadata"');
const managedFieldsName: Uint8Array = bytesOf('managedFields"');

/** Removes `metadata.managedFields` from encoded JSON. Each result is valid until the next call. */
export class JsonManagedFieldsRemover {
  #bytes: Buffer = Buffer.alloc(0);

  /** Call this once the last result has been copied, so that one large object does not leave a large buffer. */
  release(): void {
    if (this.#bytes.length <= largeObjectBytes) return;
    freeBytes(this.#bytes);
    this.#bytes = Buffer.alloc(0);
  }

  /** Returns `undefined` if the JSON is unusual and the object must be decoded instead. */
  cut(reading: ObjectReading): ObjectReading | undefined {
    const span = managedFieldsOf(reading);
    if (span === "none") return reading;
    if (span === undefined) return undefined;
    const { octets: bytes, start, end } = reading;
    const removed = span.end - span.start;
    const length = end - start - removed;
    if (this.#bytes.length < length) this.#bytes = Buffer.allocUnsafeSlow(2 * length);
    bytes.copy(this.#bytes, 0, start, span.start);
    bytes.copy(this.#bytes, span.start - start, span.end, end);
    const moved = (at: number): number => at - start - (at >= span.end ? removed : 0);
    return {
      octets: this.#bytes,
      start: 0,
      end: length,
      format: reading.format,
      key: reading.key,
      version: reading.version,
      uidStart: moved(reading.uidStart),
      uidEnd: moved(reading.uidEnd),
    };
  }
}

/** The byte range of the field, including one adjacent comma. */
function managedFieldsOf({
  octets: bytes,
  start,
}: ObjectReading): { readonly start: number; readonly end: number } | "none" | undefined {
  const metadata = memberOf(bytes, start + 1, metadataName);
  if (metadata === "none" || metadata === undefined || bytes[metadata.value] !== openBrace) return undefined;
  const member = memberOf(bytes, metadata.value + 1, managedFieldsName);
  if (member === "none" || member === undefined) return member;
  let end = skipValue(bytes, member.value);
  if (end === unsure) return undefined;
  if (member.isFirst) while (isWhiteSpace(bytes[end] as number) || bytes[end] === comma) end++;
  return { start: member.start, end };
}
