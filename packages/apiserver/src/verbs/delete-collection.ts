import { isNotFound } from "@meridian/kube";
import type { HttpResponse } from "@meridian/runtime";
import type { ApiContext } from "../context/api-context.ts";
import type { ApiRequest } from "../http/api-request.ts";
import { refOf } from "../objects/object-store.ts";
import { parseSelection } from "../objects/selection.ts";
import type { StoredRecord } from "../storage/storage.ts";
import { parseDeleteOptions } from "./delete-options.ts";
import { deleteObject } from "./delete.ts";
import { parseListQuery } from "./list-options.ts";
import { listPage } from "./list.ts";
import { respondPage } from "./respond-page.ts";

/** `DELETE` of a collection. Deletes the matching objects one by one, not atomically, and responds with their list. */
export async function serveDeleteCollection(context: ApiContext, request: ApiRequest): Promise<HttpResponse> {
  const { resource } = request;
  const options = parseDeleteOptions(request);
  const selection = parseSelection(resource, request.query);
  const query = parseListQuery(request.query);
  const page = await listPage(context, resource, { namespace: request.path.namespace, selection, query });

  const deleted: StoredRecord[] = [];
  for (const record of page.records) {
    try {
      const ref = refOf(context.objects.decode(resource, record));
      await deleteObject(context, resource, { ref, options });
      deleted.push(record);
    } catch (error) {
      // An object that was deleted concurrently is not an error.
      if (!isNotFound(error)) throw error;
    }
  }
  return respondPage(context, request, { ...page, records: deleted });
}
