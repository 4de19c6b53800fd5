import { hasBytes, type WireCursor } from "./wire-cursor.ts";

/** The prefix of every Kubernetes protobuf document. A `runtime.Unknown` message follows it. */
export const magic: Uint8Array = Uint8Array.from("k8s\0", (char) => char.charCodeAt(0));

/** Tags of `runtime.Unknown`. */
export const unknownTags = { typeMeta: 0x0a, raw: 0x12, contentEncoding: 0x1a, contentType: 0x22 } as const;
/** Tags of `runtime.TypeMeta`. */
export const typeTags = { apiVersion: 0x0a, kind: 0x12 } as const;

/** Reads the document in the cursor's remaining range, and limits the cursor to the message that it wraps. */
export function readEnvelope(cursor: WireCursor): { apiVersion: string; kind: string; contentType: string } {
  if (cursor.end - cursor.at < magic.length || !hasBytes(cursor.bytes, cursor.at, magic)) {
    throw cursor.broken("the document lacks the Kubernetes protobuf prefix");
  }
  cursor.at += magic.length;
  const envelope = { apiVersion: "", kind: "", contentType: "" };
  // The `raw` field may be omitted if the message is empty.
  let [start, end] = [cursor.at, cursor.at];
  while (cursor.at < cursor.end) {
    const tag = cursor.size();
    if (tag === unknownTags.raw) {
      end = cursor.delimited();
      start = cursor.at;
      cursor.at = end;
    } else if (tag === unknownTags.typeMeta) Object.assign(envelope, cursor.within(readTypeMeta));
    else if (tag === unknownTags.contentType) envelope.contentType = cursor.text(cursor.delimited());
    else if (tag === unknownTags.contentEncoding) cursor.within(refuseEncoding);
    else cursor.skip(tag);
  }
  cursor.reset(cursor.bytes, start, end);
  return envelope;
}

/** Reads a `runtime.TypeMeta` from the cursor's remaining range. */
export function readTypeMeta(cursor: WireCursor): { apiVersion: string; kind: string } {
  const type = { apiVersion: "", kind: "" };
  while (cursor.at < cursor.end) {
    const tag = cursor.size();
    if (tag === typeTags.apiVersion) type.apiVersion = cursor.text(cursor.delimited());
    else if (tag === typeTags.kind) type.kind = cursor.text(cursor.delimited());
    else cursor.skip(tag);
  }
  return type;
}

/** Reads `contentEncoding` and throws unless it is empty, since Kubernetes defines no encodings. */
export function refuseEncoding(cursor: WireCursor): void {
  const encoding = cursor.text(cursor.end);
  if (encoding !== "") throw cursor.broken(`unsupported content encoding ${JSON.stringify(encoding)}`);
}
