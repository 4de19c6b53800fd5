import { badRequest, notFound } from "@meridian/kube";
import type { HttpResponse } from "@meridian/runtime";
import type { ApiContext } from "../context/api-context.ts";
import type { ApiRequest } from "../http/api-request.ts";
import { parseResourceVersion } from "../objects/resource-version.ts";
import { groupResourceOf } from "../resource/definition.ts";
import { waitForRevision } from "./list.ts";
import { respondRecord } from "./respond-object.ts";
import { refOfPath } from "./update.ts";

/** `GET` of an object. It always returns the latest version. */
export async function serveGet(context: ApiContext, request: ApiRequest): Promise<HttpResponse> {
  const resourceVersion = request.query.get("resourceVersion") ?? "";
  if (resourceVersion !== "") {
    const revision = parseResourceVersion(resourceVersion);
    if (revision === undefined)
      throw badRequest(`invalid resource version: ${JSON.stringify(resourceVersion)}`);
    await waitForRevision(context, revision);
  }
  const ref = refOfPath(request);
  const record = await context.objects.readRecord(request.resource, ref);
  if (record === undefined) throw notFound(groupResourceOf(request.resource.definition), ref.name);
  return respondRecord(context, request, record);
}
