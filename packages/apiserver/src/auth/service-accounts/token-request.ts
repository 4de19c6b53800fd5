import {
  badRequest,
  conflict,
  formatTime,
  invalid,
  invalidValue,
  notFound,
  type StatusCause,
} from "@meridian/kube";
import type { HttpResponse } from "@meridian/runtime";
import { admit } from "../../admission/admit.ts";
import { readCore } from "../../admission/stored-objects.ts";
import type { ApiContext } from "../../context/api-context.ts";
import { parseWriteOptions } from "../../decoding/write-options.ts";
import type { ApiRequest } from "../../http/api-request.ts";
import { decodeBody } from "../../http/body.ts";
import { respond } from "../../http/respond.ts";
import { decodeKind } from "../../resource/builtin/message-schema.ts";
import type { ApiObject } from "../../resource/definition.ts";
import type { CorePlural } from "./core-objects.ts";
import { type BoundObjects, issuer, issueToken } from "./tokens.ts";

const type = { apiVersion: "authentication.k8s.io/v1", kind: "TokenRequest" };

interface TokenSpec {
  readonly audiences: readonly string[];
  readonly expirationSeconds: number;
  readonly boundObjectRef: BoundObjectRef | null;
}

type BoundObjectRef = Readonly<Partial<Record<"apiVersion" | "kind" | "name" | "uid", string>>>;

/** `POST serviceaccounts/NAME/token`. @throws StatusError 400, 404, 409, 422. */
export async function serveTokenRequest(context: ApiContext, request: ApiRequest): Promise<HttpResponse> {
  const { dryRun } = parseWriteOptions(request, "create");
  const { namespace = "", name = "" } = request.path;
  const body = decodeKind(type.apiVersion, type.kind, decodeBody(request.http).value);
  const given = { ...body, ...type, metadata: { name, namespace, ...body.metadata }, spec: specOf(body) };

  const target = { resource: request.resource, subresource: "token", namespace, name, oldObject: undefined };
  const issued = await admit(context, { operation: "CREATE", ...target, dryRun }, async (admission) => {
    const object = await admission.mutate(given);
    const account = await existing(context, "serviceaccounts", { namespace, name });
    checkRequest(object, account);
    await admission.validate(object);

    const spec = specOf(object);
    const bound = spec.boundObjectRef ? await boundObjects(context, account, spec.boundObjectRef) : {};
    const { audiences, expirationSeconds: seconds } = spec;
    const { token, expiresAt } = await issueToken(context, account, { audiences, seconds, bound });
    const creationTimestamp = formatTime(context.runtime.clock.now());
    const metadata = { name, namespace, uid: account.metadata.uid, creationTimestamp };
    return { ...type, metadata, spec, status: { token, expirationTimestamp: formatTime(expiresAt) } };
  });
  return respond(201, issued, request);
}

function specOf(request: ApiObject): TokenSpec {
  const spec: Partial<TokenSpec> = request["spec"] ?? {};
  return {
    audiences: spec.audiences?.length ? spec.audiences : [issuer],
    expirationSeconds: spec.expirationSeconds ?? 3600,
    boundObjectRef: spec.boundObjectRef ?? null,
  };
}

function checkRequest(request: ApiObject, account: ApiObject): void {
  const causes: StatusCause[] = [];
  for (const field of ["name", "namespace"] as const) {
    const value = request.metadata[field];
    if (value && value !== account.metadata[field])
      causes.push(
        invalidValue(`metadata.${field}`, value, `must match the service account ${field} if specified`),
      );
  }
  const seconds = specOf(request).expirationSeconds;
  const limit =
    seconds < 600 ? "less than 10 minutes" : seconds > 2 ** 32 ? "larger than 2^32 seconds" : undefined;
  if (limit !== undefined)
    causes.push(invalidValue("spec.expirationSeconds", seconds, `may not specify a duration ${limit}`));
  if (causes.length > 0) throw invalid({ group: "authentication.k8s.io", kind: type.kind }, "", causes);
  checkUid(account, request.metadata.uid);
}

async function boundObjects(
  context: ApiContext,
  account: ApiObject,
  ref: BoundObjectRef,
): Promise<BoundObjects> {
  const { apiVersion = "v1", kind = "", name = "" } = ref;
  const key = (["pod", "secret", "node"] as const).find((known) => known === kind.toLowerCase());
  if (key === undefined || apiVersion !== "v1")
    throw badRequest(
      `cannot bind token to object of type ${apiVersion}, Kind=${kind}: use a v1 Pod, Secret or Node`,
    );
  const object = await existing(context, `${key}s`, { namespace: account.metadata.namespace ?? "", name });
  checkUid(object, ref.uid);
  const bound = { [key]: { name, uid: object.metadata.uid } };
  if (key !== "pod") return bound;

  const spec: { readonly serviceAccountName?: string; readonly nodeName?: string } = object["spec"] ?? {};
  if (spec.serviceAccountName !== account.metadata.name) {
    throw badRequest(
      `cannot bind token for serviceaccount "${account.metadata.name}" to pod running with different serviceaccount name.`,
    );
  }
  if (!spec.nodeName) return bound;
  const node = await readCore(context, "nodes", { name: spec.nodeName });
  return { ...bound, node: { name: spec.nodeName, uid: node?.metadata.uid } };
}

async function existing(
  context: ApiContext,
  plural: CorePlural,
  ref: { readonly namespace: string; readonly name: string },
): Promise<ApiObject> {
  const object = await readCore(context, plural, ref);
  if (object === undefined) throw notFound({ group: "", plural }, ref.name);
  return object;
}

function checkUid({ kind, metadata }: ApiObject, uid: string | undefined): void {
  if (!uid || uid === metadata.uid) return;
  const detail = `the UID in the request (${uid}) does not match; the object may have been deleted and recreated`;
  throw conflict({ group: "", plural: kind }, metadata.name ?? "", detail);
}
