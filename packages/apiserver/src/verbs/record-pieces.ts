import type { ApiContext } from "../context/api-context.ts";
import type { ApiRequest } from "../http/api-request.ts";
import { encodeJson } from "../json/json-text.ts";
import { jsonPieces, partialPieces } from "../objects/object-json.ts";
import { withRevision } from "../objects/object-store.ts";
import { cellsOf } from "../resource/table.ts";
import type { Revision, StoredRecord } from "../storage/storage.ts";
import { includeObjectOf } from "./respond-object.ts";

export type RecordPieces = (record: StoredRecord, revision: Revision) => readonly Uint8Array[];

const nullPiece = Buffer.from("null");
const closingBrace = Buffer.from("}");

/**
 * Returns a function that encodes a record in the request's representation: as an object, its metadata or a table row.
 * The large pieces are slices of the stored bytes, so a client that stops reading holds no copy.
 *
 * @throws StatusError 400.
 */
export function recordPieces(
  { objects, runtime }: ApiContext,
  { form, query, resource }: ApiRequest,
  options?: { readonly omitKind: boolean },
): RecordPieces {
  const partial: RecordPieces = (record, revision) =>
    partialPieces(objects.json(resource, record), revision, form.metaVersion);
  switch (form.representation) {
    case "object":
      return (record, revision) => jsonPieces(objects.json(resource, record), revision, options);
    case "partial":
      return partial;
    case "table": {
      const whole: RecordPieces = (record, revision) => jsonPieces(objects.json(resource, record), revision);
      const included = { None: () => [nullPiece], Metadata: partial, Object: whole }[includeObjectOf(query)];
      return (record, revision) => {
        const object = withRevision(objects.decode(resource, record), revision);
        const cells = encodeJson(cellsOf(resource, object, runtime.clock.now()));
        return [Buffer.from(`{"cells":${cells},"object":`), ...included(record, revision), closingBrace];
      };
    }
  }
}
