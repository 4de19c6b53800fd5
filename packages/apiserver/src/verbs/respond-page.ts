import type { HttpResponse } from "@meridian/runtime";
import type { ApiContext } from "../context/api-context.ts";
import type { ApiRequest } from "../http/api-request.ts";
import { isPlainJson } from "../http/negotiation.ts";
import { chunksOf, joined } from "../http/pieces.ts";
import { respond, respondBody } from "../http/respond.ts";
import { encodeJson } from "../json/json-text.ts";
import { jsonPieces } from "../objects/object-json.ts";
import { type ApiObject, type ServedResource, servedApiVersion } from "../resource/definition.ts";
import { partialObject } from "../resource/partial-object.ts";
import { tableOf } from "../resource/table.ts";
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

/** A larger list is streamed, so that it is never in memory as a whole. */
const bufferedBytesMax = 1024 * 1024;
const chunkBytes = 256 * 1024;
const comma = Buffer.from(",");

/** Responds with a page as a list, a PartialObjectMetadataList or a Table. */
export function respondPage(context: ApiContext, request: ApiRequest, page: ListPage): HttpResponse {
  const { form, resource, warnings } = request;
  if (!isPlainJson(form)) return respond(200, representPage(context, request, page), { form, warnings });
  const chunks = listChunks(context, resource, page);
  const bytes = page.records.reduce((sum, { value }) => sum + value.length, 0);
  const body = bytes > bufferedBytesMax ? streamOf(chunks) : joined([...chunks]);
  return respondBody(200, body, { contentType: form.contentType, warnings });
}

function* listChunks(
  { objects }: ApiContext,
  resource: ServedResource,
  { metadata, records }: ListPage,
): Generator<Uint8Array> {
  const options = { omitKind: !resource.definition.custom };
  const empty = encodeJson(listOf(resource, metadata, []));
  yield joined([Buffer.from(empty.slice(0, -"]}".length))]);
  yield* chunksOf(records, chunkBytes, (record) => {
    const pieces = jsonPieces(objects.json(resource, record), record.modRevision, options);
    return record === records[0] ? pieces : [comma, ...pieces];
  });
  yield joined([Buffer.from("]}\n")]);
}

async function* streamOf(chunks: Iterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  yield* chunks;
}

function listOf(
  resource: ServedResource,
  metadata: ListPage["metadata"],
  items: readonly unknown[],
): unknown {
  return { kind: resource.definition.listKind, apiVersion: servedApiVersion(resource), metadata, items };
}

/** Items in lists of built-in kinds omit `apiVersion` and `kind`. */
function withoutKind(object: ApiObject): unknown {
  const { apiVersion: _apiVersion, kind: _kind, ...item } = object;
  return item;
}

function representPage(context: ApiContext, request: ApiRequest, { metadata, records }: ListPage): unknown {
  const { form, query, resource } = request;
  const objects = records.map((record) => context.objects.decode(resource, record));
  switch (form.representation) {
    case "object":
      return listOf(resource, metadata, resource.definition.custom ? objects : objects.map(withoutKind));
    case "partial":
      return {
        kind: "PartialObjectMetadataList",
        apiVersion: `meta.k8s.io/${form.metaVersion}`,
        metadata,
        items: objects.map((object) => partialObject(object, form.metaVersion)),
      };
    case "table":
      return tableOf(resource, objects, {
        metaVersion: form.metaVersion,
        includeObject: includeObjectOf(query),
        now: context.runtime.clock.now(),
        metadata,
        withColumns: true,
      });
  }
}
