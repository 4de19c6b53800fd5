import { magic, readTypeMeta, refuseEncoding, typeTags, unknownTags } from "./unknown-envelope.ts";
import { hasBytes, type WireCursor } from "./wire-cursor.ts";

export interface ExpectedKind {
  readonly apiVersion: string;
  readonly kind: string;
}

/**
 * Unwraps `runtime.Unknown` envelopes. Those of the expected kind share a prefix, which is compared instead of decoded.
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
    this.#beginning = Buffer.from([...magic, unknownTags.typeMeta, type.length, ...type]);
  }

  /** Reads the envelope in the cursor's remaining range. @throws ControllerError `MalformedResponse` */
  open(cursor: WireCursor): void {
    const { octets, at, end } = cursor;
    const beginning = this.#beginning;
    this.isOfKind = end - at >= beginning.length && hasBytes(octets, at, beginning);
    if (!this.isOfKind && (end - at < magic.length || !hasBytes(octets, at, magic))) {
      throw cursor.broken("the document lacks the Kubernetes protobuf prefix");
    }
    cursor.at += this.isOfKind ? beginning.length : magic.length;
    // The `raw` field may be omitted if the message is empty.
    this.start = this.end = cursor.at;
    while (cursor.at < end) {
      const tag = cursor.size();
      if (tag === unknownTags.raw) {
        this.end = cursor.delimited();
        this.start = cursor.at;
        cursor.at = this.end;
      } else if (tag === unknownTags.typeMeta) this.isOfKind = this.#isExpected(cursor.within(readTypeMeta));
      else if (tag === unknownTags.contentEncoding) cursor.within(refuseEncoding);
      else cursor.skip(tag);
    }
  }

  #isExpected({ apiVersion, kind }: ExpectedKind): boolean {
    return apiVersion === this.#expected.apiVersion && kind === this.#expected.kind;
  }
}

/** Encodes a string field. The string must be shorter than 128 bytes, so that its length takes one byte. */
const field = (tag: number, text: string): readonly number[] => [tag, text.length, ...Buffer.from(text)];
