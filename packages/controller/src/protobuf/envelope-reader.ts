import { hasBytes, magic, readEnvelope, typeTags, unknownTags } from "@meridian/kube/built-in";
import type { ResponseCursor } from "./response-cursor.ts";

export interface ExpectedKind {
  readonly apiVersion: string;
  readonly kind: string;
}

/**
 * Unwraps `runtime.Unknown` envelopes. Those of the expected kind share a prefix and a suffix, which are compared instead of decoded.
 * To avoid allocation, the result is left in the reader's fields.
 */
export class EnvelopeReader {
  readonly #expected: ExpectedKind;
  /** The envelope prefix of the expected kind. */
  readonly #beginning: Buffer;
  /** Whether the last envelope holds the expected kind. */
  isOfKind = false;
  /** The byte range of the wrapped message. */
  start = 0;
  end = 0;

  constructor(expected: ExpectedKind) {
    this.#expected = expected;
    const type = [...field(typeTags.apiVersion, expected.apiVersion), ...field(typeTags.kind, expected.kind)];
    this.#beginning = Buffer.from([...magic, unknownTags.typeMeta, type.length, ...type, unknownTags.raw]);
  }

  /** Reads the envelope in the cursor's remaining range. @throws ControllerError `MalformedResponse` */
  open(cursor: ResponseCursor): void {
    const { bytes, at, end } = cursor;
    const beginning = this.#beginning;
    if (end - at >= beginning.length && hasBytes(bytes, at, beginning)) {
      cursor.at += beginning.length;
      this.end = cursor.delimited();
      this.start = cursor.at;
      this.isOfKind = true;
      if (end - this.end === ending.length && hasBytes(bytes, this.end, ending)) {
        cursor.at = end;
        return;
      }
      cursor.at = at;
    }
    const { apiVersion, kind } = readEnvelope(cursor);
    this.isOfKind = apiVersion === this.#expected.apiVersion && kind === this.#expected.kind;
    this.start = cursor.at;
    this.end = cursor.end;
    cursor.reset(bytes, end, end);
  }
}

/** Go writes the two fields after `raw` although they are empty. */
const ending = Uint8Array.of(unknownTags.contentEncoding, 0, unknownTags.contentType, 0);

/** Encodes a string field. The string must be shorter than 128 bytes, so that its length takes one byte. */
const field = (tag: number, text: string): readonly number[] => [tag, text.length, ...Buffer.from(text)];
