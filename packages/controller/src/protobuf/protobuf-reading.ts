import { keyAt, versionAt } from "../client/metadata-bytes.ts";
import { ControllerError } from "../controller-error.ts";
import type { CompactVersion, ObjectFormat, ObjectReading } from "../client/object-reading.ts";
import { ResponseCursor } from "./response-cursor.ts";

/** The tag of `metadata`, and of the fields read from it. All are length-delimited. */
const metadataTag = 0x0a;
const nameTag = 0x0a;
const namespaceTag = 0x1a;
const uidTag = 0x2a;
const versionTag = 0x32;

/**
 * Extracts the name, namespace, UID and resource version from a protobuf object without decoding the rest. It stops
 * once all are found, so with duplicate fields, which no API server sends, it may see only the first.
 *
 * To avoid allocation, `read` returns the reader itself as the result.
 */
export class ProtobufReading implements ObjectReading {
  readonly format: ObjectFormat;
  octets: Buffer = Buffer.alloc(0);
  start = 0;
  end = 0;
  key = "";
  version: CompactVersion = "";
  uidStart = 0;
  uidEnd = 0;
  readonly #namespaced: boolean;
  readonly #cursor = new ResponseCursor();

  constructor(format: ObjectFormat, options: { readonly namespaced: boolean }) {
    this.format = format;
    this.#namespaced = options.namespaced;
  }

  /** @throws ControllerError `MalformedResponse` if the bytes are not a Kubernetes object */
  read(bytes: Buffer, start: number, end: number): this {
    this.octets = bytes;
    this.start = start;
    this.end = end;
    const cursor = this.#cursor;
    cursor.reset(bytes, start, end);
    while (cursor.at < end) {
      const tag = cursor.size();
      if (tag !== metadataTag) {
        cursor.skip(tag);
        continue;
      }
      cursor.end = cursor.delimited();
      this.#readMetadata(cursor);
      return this;
    }
    throw noName();
  }

  #readMetadata(cursor: ResponseCursor): void {
    let nameStart = 0;
    let nameEnd = 0;
    let namespaceStart = 0;
    let namespaceEnd = 0;
    this.version = "";
    this.uidStart = this.uidEnd = 0;
    for (let missing = this.#namespaced ? 4 : 3; missing > 0 && cursor.at < cursor.end;) {
      const tag = cursor.size();
      if (tag !== nameTag && tag !== namespaceTag && tag !== uidTag && tag !== versionTag) {
        cursor.skip(tag);
        continue;
      }
      const end = cursor.delimited();
      const start = cursor.at;
      cursor.at = end;
      if (tag === nameTag) {
        nameStart = start;
        nameEnd = end;
      } else if (tag === uidTag) {
        this.uidStart = start;
        this.uidEnd = end;
      } else if (tag === versionTag) this.version = versionAt(cursor.bytes, start, end);
      else if (this.#namespaced) {
        namespaceStart = start;
        namespaceEnd = end;
      } else continue; // Cluster-scoped objects still encode an empty namespace.
      missing--;
    }
    if (nameEnd === nameStart) throw noName();
    this.key = keyAt(this.octets, { nameStart, nameEnd, namespaceStart, namespaceEnd });
  }
}

const noName = (): ControllerError =>
  new ControllerError("MalformedResponse", "an object in the response has no metadata.name");
