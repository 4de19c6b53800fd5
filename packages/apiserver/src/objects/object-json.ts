import { encodeJson } from "../json/json-text.ts";
import type { ApiObject } from "../resource/definition.ts";
import type { Revision } from "../storage/storage.ts";
import { resourceVersionOf } from "./resource-version.ts";

/**
 * An object's JSON without its `resourceVersion`, as storage holds it. Responses are assembled from slices of it, so
 * reads, lists and watches usually neither parse nor encode an object.
 *
 * ```text
 * {"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"a"},"data":{}}
 *                                       ^ metadataStart       ^ metadataEnd
 * ```
 */
export interface ObjectJson {
  readonly bytes: Uint8Array;
  readonly metadataStart: number;
  readonly metadataEnd: number;
}

const encoder = new TextEncoder();
const openingBrace = encoder.encode("{");
const closingBraces = encoder.encode("}}");

export function objectJsonOf({ apiVersion, kind, metadata, ...fields }: ApiObject): ObjectJson {
  const { resourceVersion: _, ...storedMetadata } = metadata;
  const typeText = `${encodeJson({ apiVersion, kind }).slice(0, -1)},`;
  const metadataText = `"metadata":${encodeJson(storedMetadata).slice(0, -1)}`;
  const fieldsText = encodeJson(fields).slice(1);
  const metadataStart = Buffer.byteLength(typeText);
  return {
    bytes: encoder.encode(`${typeText}${metadataText}}${fieldsText === "}" ? "" : ","}${fieldsText}`),
    metadataStart,
    metadataEnd: metadataStart + Buffer.byteLength(metadataText),
  };
}

/** Returns the pieces of the object's JSON at a revision. Items in lists of built-in kinds omit `apiVersion` and `kind`. */
export function jsonPieces(
  { bytes, metadataStart, metadataEnd }: ObjectJson,
  revision: Revision,
  { omitKind = false }: { readonly omitKind?: boolean } = {},
): Uint8Array[] {
  const version = versionPiece(revision);
  const rest = bytes.subarray(metadataEnd);
  return omitKind
    ? [openingBrace, bytes.subarray(metadataStart, metadataEnd), version, rest]
    : [bytes.subarray(0, metadataEnd), version, rest];
}

/** Returns the pieces of the object's PartialObjectMetadata at a revision. */
export function partialPieces(
  { bytes, metadataStart, metadataEnd }: ObjectJson,
  revision: Revision,
  metaVersion: string,
): Uint8Array[] {
  const type = Buffer.from(`{"kind":"PartialObjectMetadata","apiVersion":"meta.k8s.io/${metaVersion}",`);
  return [type, bytes.subarray(metadataStart, metadataEnd), versionPiece(revision), closingBraces];
}

function versionPiece(revision: Revision): Uint8Array {
  return Buffer.from(`,"resourceVersion":"${resourceVersionOf(revision)}"`, "latin1");
}
