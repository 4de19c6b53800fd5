import { endOfPlainText, isText, noKey, skipToKey, skipToValue, skipValue, unsure } from "./json-scan.ts";
import { parseDocument } from "./json-stream.ts";
import { keyAt, versionAt } from "./metadata-bytes.ts";
import { jsonFormat, readingOf } from "./object-reading.ts";
import type { CompactVersion, JsonSpan, ObjectFormat, ObjectReading } from "./object-reading.ts";

const quote = 0x22;
const openBrace = 0x7b;

const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text);
const metadataName: Uint8Array = bytesOf('metadata"');
const kindName: Uint8Array = bytesOf('kind"');
const nameName: Uint8Array = bytesOf('name"');
const namespaceName: Uint8Array = bytesOf('namespace"');
const uidName: Uint8Array = bytesOf('uid"');
const versionName: Uint8Array = bytesOf('resourceVersion"');

const nothing: Buffer = Buffer.alloc(0);

/**
 * Extracts the name, namespace, UID and resource version from an object's JSON without parsing the rest.
 *
 * Scanning stops once all four are found. With duplicate fields, which no API server sends, it may therefore see the
 * first where JSON.parse sees the last; `RawObject` checks for that when it decodes. Unusual input, such as an escape
 * or a number in one of these fields, falls back to parsing and re-encoding the whole object.
 *
 * To avoid allocation, `read` returns the reader itself as the result.
 */
export class ObjectReader implements ObjectReading {
  octets: Buffer = nothing;
  start = 0;
  end = 0;
  format: ObjectFormat = jsonFormat(true);
  key = "";
  version: CompactVersion = "";
  uidStart = 0;
  uidEnd = 0;
  readonly #key = { nameStart: 0, nameEnd: 0, namespaceStart: 0, namespaceEnd: 0 };
  readonly #namespaced: boolean;
  readonly #kind: string | undefined;
  /** Includes the closing quote. */
  readonly #kindBytes: Uint8Array;

  /** Objects of another `kind` are skipped. Omit it for lists, whose items need not have a kind. */
  constructor(options: { readonly namespaced: boolean; readonly kind?: string }) {
    this.#namespaced = options.namespaced;
    this.#kind = options.kind;
    this.#kindBytes = bytesOf(`${options.kind ?? ""}"`);
  }

  /**
   * Reads the object in `span`. Returns `undefined` if it is of another kind.
   *
   * @throws ControllerError `MalformedResponse` if it is not a Kubernetes object
   */
  read(span: JsonSpan): ObjectReading | undefined {
    const { octets: bytes, start, end } = span;
    this.octets = bytes;
    this.start = start;
    this.end = end;
    this.format = jsonFormat(span.ascii);
    this.version = "";
    this.uidStart = this.uidEnd = 0;
    this.#key.nameStart = this.#key.nameEnd = this.#key.namespaceStart = this.#key.namespaceEnd = 0;
    const found = this.#readMembers();
    if (found === "other kind") return undefined;
    if (found === "metadata" && this.#key.nameEnd > this.#key.nameStart) {
      this.key = keyAt(bytes, this.#key);
      return this;
    }
    const value = parseDocument(bytes.subarray(start, end));
    const { kind } = value as { readonly kind?: unknown };
    return this.#kind !== undefined && kind !== this.#kind ? undefined : readingOf(value);
  }

  /** Scans top-level fields up to `metadata`. If the kind is checked, it must come before `metadata`. */
  #readMembers(): "metadata" | "other kind" | "unsure" {
    const bytes = this.octets;
    let kindSeen = this.#kind === undefined;
    for (let at = this.start + 1; ;) {
      const key = skipToKey(bytes, at);
      if (key === unsure || key === noKey) return "unsure";
      const keyEnd = endOfPlainText(bytes, key);
      if (keyEnd === unsure) return "unsure";
      at = skipToValue(bytes, keyEnd);
      if (at === unsure) return "unsure";
      if (isText(bytes, key, metadataName)) {
        return kindSeen && bytes[at] === openBrace && this.#readMetadata(at + 1) ? "metadata" : "unsure";
      }
      if (!kindSeen && isText(bytes, key, kindName)) {
        if (bytes[at] !== quote) return "unsure";
        if (!isText(bytes, at + 1, this.#kindBytes)) {
          return endOfPlainText(bytes, at + 1) === unsure ? "unsure" : "other kind";
        }
        kindSeen = true;
      }
      at = skipValue(bytes, at);
      if (at === unsure) return "unsure";
    }
  }

  /** Scans `metadata` until all wanted fields are found or it ends. Returns false if a full parse is needed. */
  #readMetadata(from: number): boolean {
    const bytes = this.octets;
    let missing = this.#namespaced ? 4 : 3;
    for (let at = from; missing > 0;) {
      const key = skipToKey(bytes, at);
      if (key === unsure) return false;
      if (key === noKey) return true;
      const keyEnd = endOfPlainText(bytes, key);
      if (keyEnd === unsure) return false;
      at = skipToValue(bytes, keyEnd);
      if (at === unsure) return false;
      const field = metadataField(bytes, key, keyEnd);
      if (field === undefined) {
        at = skipValue(bytes, at);
        if (at === unsure) return false;
        continue;
      }
      const start = at + 1;
      const end = bytes[at] === quote ? endOfPlainText(bytes, start) : unsure;
      if (end === unsure) return false;
      this.#keep(field, start, end);
      missing--;
      at = end + 1;
    }
    return true;
  }

  #keep(field: MetadataField, start: number, end: number): void {
    switch (field) {
      case "name":
        this.#key.nameStart = start;
        this.#key.nameEnd = end;
        break;
      case "namespace":
        this.#key.namespaceStart = start;
        this.#key.namespaceEnd = end;
        break;
      case "uid":
        this.uidStart = start;
        this.uidEnd = end;
        break;
      case "version":
        this.version = versionAt(this.octets, start, end);
    }
  }
}

type MetadataField = "name" | "namespace" | "uid" | "version";

function metadataField(bytes: Uint8Array, from: number, end: number): MetadataField | undefined {
  switch (end - from) {
    case 3:
      return isText(bytes, from, uidName) ? "uid" : undefined;
    case 4:
      return isText(bytes, from, nameName) ? "name" : undefined;
    case 9:
      return isText(bytes, from, namespaceName) ? "namespace" : undefined;
    case 15:
      return isText(bytes, from, versionName) ? "version" : undefined;
    default:
      return undefined;
  }
}
