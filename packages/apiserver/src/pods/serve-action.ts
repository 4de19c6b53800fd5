import { badRequest, successStatus } from "@meridian/kube";
import type { HttpResponse } from "@meridian/runtime";
import { admit } from "../admission/admit.ts";
import type { ApiContext } from "../context/api-context.ts";
import { parseWriteOptions } from "../decoding/write-options.ts";
import type { ApiRequest } from "../http/api-request.ts";
import { decodeBody } from "../http/body.ts";
import { respond } from "../http/respond.ts";
import { decodeKind } from "../resource/builtin/message-schema.ts";
import type { ApiObject } from "../resource/definition.ts";
import type { VerbHandler } from "../verbs/verb-handler.ts";

/** A request body that acts on a Pod and is not stored. */
interface PodAction {
  readonly apiVersion: string;
  readonly kind: string;
  readonly perform: (context: ApiContext, body: ApiObject, dryRun: boolean) => Promise<void>;
}

/** Serves the `POST` of a Binding or an Eviction. Admission sees that object, but not the writes that it causes. */
export function podActionHandler(action: PodAction): VerbHandler {
  return (context, request) => servePodAction(context, request, action);
}

async function servePodAction(
  context: ApiContext,
  request: ApiRequest,
  action: PodAction,
): Promise<HttpResponse> {
  const { dryRun } = parseWriteOptions(request, "create");
  const sent = decodeKind(action.apiVersion, action.kind, decodeBody(request.http).value);
  const { name = sent.metadata.name ?? "", namespace = "", subresource = "" } = request.path;
  if (name !== sent.metadata.name)
    throw badRequest(`name in URL does not match name in ${action.kind} object`);
  if ((sent.metadata.namespace ?? namespace) !== namespace) {
    throw badRequest(`namespace in URL does not match namespace in ${action.kind} object`);
  }
  const { resource } = request;
  const attributes = {
    operation: "CREATE",
    resource,
    subresource,
    namespace,
    name,
    oldObject: undefined,
    dryRun,
  } as const;
  return admit(context, attributes, async (admission) => {
    const body = await admission.mutate({ ...sent, metadata: { ...sent.metadata, namespace } });
    await admission.validate(body);
    await action.perform({ ...context, admission: [] }, body, dryRun);
    return respond(201, { ...successStatus(), code: 201 }, { warnings: request.warnings });
  });
}
