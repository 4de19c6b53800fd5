import { badRequest } from "@meridian/kube";
import type { HttpResponse } from "@meridian/runtime";
import type { ApiContext } from "../context/api-context.ts";
import type { ApiRequest } from "../http/api-request.ts";
import { isPlainJson } from "../http/negotiation.ts";
import { joined } from "../http/pieces.ts";
import { respond, respondBody } from "../http/respond.ts";
import { jsonPieces, type ObjectJson } from "../objects/object-json.ts";
import { writtenJson } from "../objects/object-store.ts";
import type { ApiObject } from "../resource/definition.ts";
import { partialObject } from "../resource/partial-object.ts";
import { type IncludeObject, tableOf } from "../resource/table.ts";
import type { Revision, StoredRecord } from "../storage/storage.ts";

/** Responds with one object in the negotiated representation. */
export function respondObject(
  context: ApiContext,
  request: ApiRequest,
  response: { readonly status: number; readonly object: ApiObject },
): HttpResponse {
  const { form, warnings } = request;
  const written = isPlainJson(form) ? writtenJson.get(response.object) : undefined;
  if (written !== undefined) return respondJson(request, response.status, written);
  return respond(response.status, representObject(context, request, response.object), { form, warnings });
}

/** Responds with a stored object in the negotiated representation. */
export function respondRecord(context: ApiContext, request: ApiRequest, record: StoredRecord): HttpResponse {
  const { objects } = context;
  const { form, resource } = request;
  return isPlainJson(form)
    ? respondJson(request, 200, { json: objects.json(resource, record), revision: record.modRevision })
    : respondObject(context, request, { status: 200, object: objects.decode(resource, record) });
}

const newline = Buffer.from("\n");

function respondJson(
  { form, warnings }: ApiRequest,
  status: number,
  { json, revision }: { readonly json: ObjectJson; readonly revision: Revision },
): HttpResponse {
  const body = joined([...jsonPieces(json, revision), newline]);
  return respondBody(status, body, { contentType: form.contentType, warnings });
}

function representObject(context: ApiContext, request: ApiRequest, object: ApiObject): unknown {
  const { metaVersion, representation } = request.form;
  switch (representation) {
    case "object":
      return object;
    case "partial":
      return partialObject(object, metaVersion);
    case "table": {
      const { resourceVersion } = object.metadata;
      return tableOf(request.resource, object, {
        metaVersion,
        includeObject: includeObjectOf(request.query),
        now: context.runtime.clock.now(),
        metadata: resourceVersion === undefined ? {} : { resourceVersion },
        withColumns: true,
      });
    }
  }
}

/** @throws StatusError 400. */
export function includeObjectOf(query: URLSearchParams): IncludeObject {
  const value = query.get("includeObject") || "Metadata";
  if (value === "None" || value === "Metadata" || value === "Object") return value;
  throw badRequest(`invalid includeObject value "${value}": must be None, Metadata or Object`);
}
