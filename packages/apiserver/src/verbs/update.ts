import { badRequest } from "@meridian/kube";
import type { HttpResponse } from "@meridian/runtime";
import type { ApiContext } from "../context/api-context.ts";
import { checkFields, objectOfBody } from "../decoding/decode-object.ts";
import { parseWriteOptions } from "../decoding/write-options.ts";
import type { ApiRequest } from "../http/api-request.ts";
import { decodeBody } from "../http/body.ts";
import { createObject } from "./create.ts";
import { respondObject } from "./respond-object.ts";
import { updateObject, type WriteTarget } from "./update-object.ts";

/** `PUT` of an object, or of a subresource that has the same kind. */
export async function serveUpdate(context: ApiContext, request: ApiRequest): Promise<HttpResponse> {
  const options = parseWriteOptions(request, "update");
  const decoded = decodeBody(request.http);
  checkFields(request, decoded, options);
  const object = objectOfBody(request, decoded.value);
  if (object.metadata.name === undefined) throw badRequest("metadata.name is required");

  const { resource } = request;
  const target = writeTargetOf(request);
  const ref = refOfPath(request);
  const write = { dryRun: options.dryRun, fieldManager: options.fieldManager, warnings: request.warnings };
  if (target === "object" && resource.definition.rules.allowsCreateOnUpdate) {
    if ((await context.objects.read(resource, ref)) === undefined && !object.metadata.resourceVersion) {
      request.requireVerb("create");
      const created = await createObject(context, resource, { ...write, object });
      return respondObject(context, request, { status: 201, object: created });
    }
  }
  const updated = await updateObject(context, resource, {
    ref,
    target,
    change: () => object,
    needsVersion: true,
    ...write,
  });
  return respondObject(context, request, { status: 200, object: updated });
}

export function refOfPath(request: ApiRequest): { readonly name: string; readonly namespace?: string } {
  const { name = "", namespace } = request.path;
  return namespace === undefined ? { name } : { name, namespace };
}

export function writeTargetOf(request: ApiRequest): WriteTarget {
  return request.path.subresource ?? "object";
}
