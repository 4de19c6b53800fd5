import type { WireCursor } from "./wire-cursor.ts";

/** The prefix of every Kubernetes protobuf document. A `runtime.Unknown` message follows it. */
export const magic: Buffer = Buffer.from("k8s\0", "latin1");

/** Tags of `runtime.Unknown`. */
export const unknownTags = { typeMeta: 0x0a, raw: 0x12, contentEncoding: 0x1a } as const;
/** Tags of `runtime.TypeMeta`. */
export const typeTags = { apiVersion: 0x0a, kind: 0x12 } as const;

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
