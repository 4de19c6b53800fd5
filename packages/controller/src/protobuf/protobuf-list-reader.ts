import type { ListMeta } from "@meridian/kube";
import { magic, readTypeMeta, refuseEncoding, unknownTags } from "@meridian/kube/built-in";
import { ControllerError } from "../controller-error.ts";
import { documentBytesMaxDefault } from "../client/json-stream.ts";
import type { ObjectReading } from "../client/object-reading.ts";
import type { WireReader } from "../client/wire-format.ts";
import { MessageAssembler, checkLength, type MessageParser } from "./message-assembler.ts";
import { FieldHeader } from "./field-header.ts";
import type { ProtobufReading } from "./protobuf-reading.ts";
import { ResponseCursor } from "./response-cursor.ts";

/** The tags of every list's `metadata` and `items` fields. */
const listMetaTag = 0x0a;
const itemTag = 0x12;

export interface ProtobufListOptions {
  /** The expected type of the list. Any other is rejected. */
  readonly apiVersion: string;
  readonly kind: string;
  readonly reading: ProtobufReading;
  readonly onItem: (item: ObjectReading) => void;
  readonly readListMeta: (bytes: Buffer, start: number, end: number) => ListMeta;
}

/**
 * Streams a protobuf list and calls `onItem` for each item as it arrives. Fields are length-delimited, so nothing is
 * scanned. The second line shows the reader's state in each part of the response:
 *
 * ```text
 * k8s\0  Unknown { typeMeta, raw: List { metadata, items, items, … }, … }
 * start  unknown                  list                                unknown
 * ```
 */
export class ProtobufListReader implements WireReader<ListMeta>, MessageParser {
  readonly #options: ProtobufListOptions;
  readonly #assembler = new MessageAssembler(this);
  readonly #cursor = new ResponseCursor();
  readonly #head = new FieldHeader();
  #place: "start" | "unknown" | "list" = "start";
  /** The number of list bytes not yet consumed. */
  #listRest = 0;
  /** Whether the envelope has declared the expected list type. */
  #typed = false;
  #metadata: ListMeta | undefined;
  wanted = 0;

  constructor(options: ProtobufListOptions) {
    this.#options = options;
  }

  push(chunk: Uint8Array): void {
    this.#assembler.push(chunk);
  }

  finish(): ListMeta {
    if (this.#place === "list" || this.#assembler.rest > 0 || this.#metadata === undefined) {
      throw new ControllerError("TruncatedResponse", "the list is truncated");
    }
    return this.#metadata;
  }

  parse(bytes: Buffer, start: number, end: number): number {
    this.wanted = 0;
    let at = start;
    while (at < end) {
      const next = this.#part(bytes, at, end);
      if (next < 0) break;
      at = next;
    }
    return at;
  }

  /** Consumes the field at `at` and returns its end, or -1 if it is incomplete. */
  #part(bytes: Buffer, at: number, end: number): number {
    if (this.#place === "start") return this.#begin(bytes, at, end);
    const head = this.#head;
    if (!head.read(bytes, at, end)) return -1;
    if (this.#place === "unknown" && head.tag === unknownTags.raw) return this.#enterList(head);
    const next = head.bodyEnd;
    checkLength(next - at, documentBytesMaxDefault);
    if (this.#place === "list" && next - at > this.#listRest)
      throw malformed("a field extends past the end of the list");
    if (next > end) {
      this.wanted = next - at;
      return -1;
    }
    if (this.#place === "unknown") this.#readEnvelopeField(bytes, head);
    else {
      this.#readListField(bytes, head);
      this.#listRest -= next - at;
      if (this.#listRest === 0) this.#place = "unknown";
    }
    return next;
  }

  #begin(bytes: Buffer, at: number, end: number): number {
    const length = Math.min(magic.length, end - at);
    if (bytes.compare(magic, 0, length, at, at + length) !== 0) {
      throw malformed("the response lacks the Kubernetes protobuf prefix");
    }
    this.wanted = magic.length;
    if (length < magic.length) return -1;
    this.#place = "unknown";
    return at + length;
  }

  #enterList({ bodyAt, bodyEnd }: FieldHeader): number {
    if (!this.#typed) throw malformed("the list has no apiVersion and kind");
    this.#listRest = bodyEnd - bodyAt;
    if (this.#listRest > 0) this.#place = "list";
    return bodyAt;
  }

  #readEnvelopeField(bytes: Buffer, { tag, bodyAt, bodyEnd }: FieldHeader): void {
    if (tag !== unknownTags.typeMeta && tag !== unknownTags.contentEncoding) return;
    this.#cursor.reset(bytes, bodyAt, bodyEnd);
    if (tag === unknownTags.contentEncoding) return refuseEncoding(this.#cursor);
    const { apiVersion, kind } = readTypeMeta(this.#cursor);
    this.#typed = apiVersion === this.#options.apiVersion && kind === this.#options.kind;
    if (!this.#typed) throw malformed(`expected ${this.#options.kind}, got ${apiVersion} ${kind}`);
  }

  #readListField(bytes: Buffer, { tag, bodyAt, bodyEnd }: FieldHeader): void {
    const { reading, onItem, readListMeta } = this.#options;
    if (tag === itemTag) onItem(reading.read(bytes, bodyAt, bodyEnd));
    else if (tag === listMetaTag) this.#metadata = readListMeta(bytes, bodyAt, bodyEnd);
  }
}

const malformed = (message: string): ControllerError => new ControllerError("MalformedResponse", message);
