import type { HttpResponse } from "@meridian/runtime";
import type { ApiContext } from "../context/api-context.ts";
import type { ApiRequest } from "../http/api-request.ts";
import { chunksOf, joined } from "../http/pieces.ts";
import { respond, respondBody } from "../http/respond.ts";
import { decodeTrustedJson, encodeJson } from "../json/json-text.ts";
import { servedApiVersion } from "../resource/definition.ts";
import { emptyTable } from "../resource/table.ts";
import type { StoredRecord } from "../storage/storage.ts";
import { type RecordPieces, recordPieces } from "./record-pieces.ts";

export interface ListPage {
  readonly records: readonly StoredRecord[];
  readonly metadata: {
    readonly resourceVersion: string;
    readonly continue?: string;
    readonly remainingItemCount?: number;
  };
}

/** A larger list is streamed, so that it is never in memory as a whole. */
const bufferedBytesMax = 1024 * 1024;
const chunkBytes = 256 * 1024;
const comma = Buffer.from(",");

/** Responds with a page as a list, a PartialObjectMetadataList or a Table. A streamed one is JSON, which is valid YAML. */
export function respondPage(context: ApiContext, request: ApiRequest, page: ListPage): HttpResponse {
  const { form, resource, warnings } = request;
  const piecesOf = recordPieces(context, request, { omitKind: !resource.definition.custom });
  const body = bodyOf(listChunks(emptyList(request, page), page.records, piecesOf));
  if (form.syntax === "yaml" && body instanceof Uint8Array)
    return respond(200, decodeTrustedJson(new TextDecoder().decode(body)), { form, warnings });
  return respondBody(200, body, { contentType: form.contentType, warnings });
}

/** The list without items. Their array is its last field. */
function emptyList({ form, resource }: ApiRequest, { metadata }: ListPage): unknown {
  const { metaVersion } = form;
  switch (form.representation) {
    case "object":
      return {
        kind: resource.definition.listKind,
        apiVersion: servedApiVersion(resource),
        metadata,
        items: [],
      };
    case "partial":
      return {
        kind: "PartialObjectMetadataList",
        apiVersion: `meta.k8s.io/${metaVersion}`,
        metadata,
        items: [],
      };
    case "table":
      return emptyTable(resource, { metaVersion, metadata, withColumns: true });
  }
}

function* listChunks(
  empty: unknown,
  records: readonly StoredRecord[],
  piecesOf: RecordPieces,
): Generator<Uint8Array> {
  yield joined([Buffer.from(encodeJson(empty).slice(0, -"]}".length))]);
  yield* chunksOf(records, chunkBytes, (record) => {
    const pieces = piecesOf(record, record.modRevision);
    return record === records[0] ? pieces : [comma, ...pieces];
  });
  yield joined([Buffer.from("]}\n")]);
}

/** Buffers a small list. The rest of a larger one is encoded as the client reads it. */
function bodyOf(chunks: Generator<Uint8Array>): HttpResponse["body"] {
  const first: Uint8Array[] = [];
  for (let bytes = 0; bytes <= bufferedBytesMax;) {
    const { done, value } = chunks.next() as IteratorResult<Uint8Array, undefined>;
    if (done === true) return joined(first);
    first.push(value);
    bytes += value.length;
  }
  return streamOf(first, chunks);
}

async function* streamOf(first: Uint8Array[], rest: Iterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  while (first.length > 0) yield first.shift()!;
  yield* rest;
}
