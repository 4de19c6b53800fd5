import type { KubeObject, Status } from "@meridian/kube";
import { hasBytes } from "@meridian/kube/built-in";
import { ControllerError } from "../controller-error.ts";
import { documentBytesMaxDefault } from "../client/json-stream.ts";
import type { RawWatchEvent, WireReader } from "../client/wire-format.ts";
import { MessageAssembler, checkLength, type MessageParser } from "./message-assembler.ts";
import type { ProtobufReading } from "./protobuf-reading.ts";
import { EnvelopeReader } from "./envelope-reader.ts";
import { ResponseCursor } from "./response-cursor.ts";

/** Tags of `WatchEvent`, and of the `RawExtension` in it. */
const typeTag = 0x0a;
const objectTag = 0x12;
const rawTag = 0x0a;
/** Each event is preceded by its length as a big-endian uint32. */
const frameHeadBytes = 4;

export interface ProtobufWatchOptions {
  /** The expected object type. Events for other types are skipped. */
  readonly apiVersion: string;
  readonly kind: string;
  readonly reading: ProtobufReading;
  readonly onEvent: (event: RawWatchEvent | undefined) => "stop" | void;
  readonly readObject: (bytes: Buffer, start: number, end: number) => KubeObject;
  readonly readStatus: (bytes: Buffer, start: number, end: number) => Status;
}

/** Streams the events of a protobuf watch. */
export class ProtobufWatchReader implements WireReader<void>, MessageParser {
  readonly #options: ProtobufWatchOptions;
  readonly #assembler = new MessageAssembler(this);
  readonly #cursor = new ResponseCursor();
  readonly #envelope: EnvelopeReader;
  #stopped = false;
  wanted = 0;

  constructor(options: ProtobufWatchOptions) {
    this.#options = options;
    this.#envelope = new EnvelopeReader(options);
  }

  push(chunk: Uint8Array): void {
    if (!this.#stopped) this.#assembler.push(chunk);
  }

  finish(): void {
    if (this.#assembler.rest === 0) return;
    const message = `the stream ended ${this.#assembler.rest} bytes into an event`;
    throw new ControllerError("TruncatedResponse", message);
  }

  parse(bytes: Buffer, start: number, end: number): number {
    this.wanted = frameHeadBytes;
    let at = start;
    while (at + frameHeadBytes <= end) {
      const length = bytes.readUInt32BE(at);
      checkLength(length, documentBytesMaxDefault);
      const next = at + frameHeadBytes + length;
      if (next > end) {
        this.wanted = next - at;
        break;
      }
      const event = this.#event(bytes, at + frameHeadBytes, next);
      if (this.#options.onEvent(event) === "stop") {
        this.#stopped = true;
        return end;
      }
      at = next;
      this.wanted = frameHeadBytes;
    }
    return at;
  }

  /** Reads one event. Returns `undefined` for an unknown event type or an object of another kind. */
  #event(bytes: Buffer, start: number, end: number): RawWatchEvent | undefined {
    const cursor = this.#cursor;
    cursor.reset(bytes, start, end);
    let type: string | undefined;
    let found = false;
    while (cursor.at < end) {
      const tag = cursor.size();
      if (tag === typeTag) type = readType(cursor);
      else if (tag === objectTag) found = this.#readExtension(cursor) || found;
      else cursor.skip(tag);
    }
    if (!found) throw cursor.broken("the watch event has no object");
    const { reading, readObject, readStatus } = this.#options;
    const { isOfKind, start: from, end: to } = this.#envelope;
    if (type === "ERROR") return { type, object: readStatus(bytes, from, to) };
    if (!isOfKind) return undefined;
    switch (type) {
      case "ADDED":
      case "MODIFIED":
      case "DELETED":
        return { type, reading: reading.read(bytes, from, to) };
      case "BOOKMARK":
        return { type, object: readObject(bytes, from, to) };
      case undefined:
      default:
        return undefined;
    }
  }

  /** Unwraps the envelope in a `RawExtension`. Returns false if there is none. */
  #readExtension(cursor: ResponseCursor): boolean {
    const outer = cursor.end;
    const end = cursor.delimited();
    let found = false;
    cursor.end = end;
    while (cursor.at < end) {
      const tag = cursor.size();
      if (tag !== rawTag) {
        cursor.skip(tag);
        continue;
      }
      cursor.end = cursor.delimited();
      this.#envelope.open(cursor);
      cursor.end = end;
      found = true;
    }
    cursor.end = outer;
    return found;
  }
}

const eventTypes: readonly (readonly [string, Buffer])[] = [
  "MODIFIED",
  "ADDED",
  "DELETED",
  "BOOKMARK",
  "ERROR",
].map((type) => [type, Buffer.from(type)]);

/** Reads the event type. Returns `undefined` for an unknown type, which a newer server may send. */
function readType(cursor: ResponseCursor): string | undefined {
  const { bytes } = cursor;
  const end = cursor.delimited();
  const start = cursor.at;
  cursor.at = end;
  return eventTypes.find(([, text]) => end - start === text.length && hasBytes(bytes, start, text))?.[0];
}
