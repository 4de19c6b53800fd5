import type { HttpResponse } from "@meridian/runtime";
import type { ApiContext } from "../context/api-context.ts";
import type { ApiRequest } from "../http/api-request.ts";
import { chunksOf, joined } from "../http/pieces.ts";
import { respond, respondBody } from "../http/respond.ts";
import { decodeTrustedJson, encodeJson } from "../json/json-text.ts";
import { jsonPieces } from "../objects/object-json.ts";
import { type ApiObject, servedApiVersion } from "../resource/definition.ts";
import { partialObject } from "../resource/partial-object.ts";
import { rowOf, tableOf } from "../resource/table.ts";
import type { StoredRecord } from "../storage/storage.ts";
import { includeObjectOf } from "./respond-object.ts";

export interface ListPage {
  readonly records: readonly StoredRecord[];
  readonly metadata: {
    readonly resourceVersion: string;
    readonly continue?: string;
    readonly remainingItemCount?: number;
  };
}

/** One representation of a list. */
interface ListFormat {
  /** The list without items. Their array is its last field. */
  readonly empty: unknown;
  readonly piecesOf: (record: StoredRecord) => readonly Uint8Array[];
}

/** A larger list is streamed, so that it is never in memory as a whole. */
const bufferedBytesMax = 1024 * 1024;
const chunkBytes = 256 * 1024;
const comma = Buffer.from(",");

/** Responds with a page as a list, a PartialObjectMetadataList or a Table. A streamed one is JSON, which is valid YAML. */
export function respondPage(context: ApiContext, request: ApiRequest, page: ListPage): HttpResponse {
  const { form, warnings } = request;
  const body = bodyOf(listChunks(formatOf(context, request, page), page.records));
  if (form.syntax === "yaml" && body instanceof Uint8Array)
    return respond(200, decodeTrustedJson(new TextDecoder().decode(body)), { form, warnings });
  return respondBody(200, body, { contentType: form.contentType, warnings });
}

function formatOf({ objects, runtime }: ApiContext, request: ApiRequest, { metadata }: ListPage): ListFormat {
  const { form, query, resource } = request;
  const { metaVersion } = form;
  const encoding =
    (represent: (object: ApiObject) => unknown): ListFormat["piecesOf"] =>
    (record) => [Buffer.from(encodeJson(represent(objects.decode(resource, record))))];
  switch (form.representation) {
    case "object": {
      const options = { omitKind: !resource.definition.custom };
      return {
        empty: {
          kind: resource.definition.listKind,
          apiVersion: servedApiVersion(resource),
          metadata,
          items: [],
        },
        piecesOf: (record) => jsonPieces(objects.json(resource, record), record.modRevision, options),
      };
    }
    case "partial":
      return {
        empty: {
          kind: "PartialObjectMetadataList",
          apiVersion: `meta.k8s.io/${metaVersion}`,
          metadata,
          items: [],
        },
        piecesOf: encoding((object) => partialObject(object, metaVersion)),
      };
    case "table": {
      const options = { metaVersion, includeObject: includeObjectOf(query), now: runtime.clock.now() };
      return {
        empty: tableOf(resource, [], { ...options, metadata, withColumns: true }),
        piecesOf: encoding((object) => rowOf(resource, object, options)),
      };
    }
  }
}

function* listChunks(
  { empty, piecesOf }: ListFormat,
  records: readonly StoredRecord[],
): Generator<Uint8Array> {
  yield joined([Buffer.from(encodeJson(empty).slice(0, -"]}".length))]);
  yield* chunksOf(records, chunkBytes, (record) =>
    record === records[0] ? piecesOf(record) : [comma, ...piecesOf(record)],
  );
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
