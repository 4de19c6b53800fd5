import {
  formatFieldSelector,
  methodNotAllowed,
  methodNotAllowedHere,
  StatusError,
  unknownPath,
} from "@meridian/kube";
import type { HttpRequest, HttpResponse } from "@meridian/runtime";
import { requireAccess } from "../access/access-control.ts";
import type { UserInfo } from "../access/identity.ts";
import { impersonate } from "../auth/impersonate.ts";
import { serveOpenId } from "../auth/service-accounts/serve-openid.ts";
import type { ApiContext } from "../context/api-context.ts";
import { fieldManagerOf } from "../decoding/write-options.ts";
import { ownHandler } from "../discovery/own-handlers.ts";
import { serveDiscovery } from "../discovery/serve-discovery.ts";
import { parseApiPath } from "../http/api-path.ts";
import type { ApiRequest } from "../http/api-request.ts";
import { attributesOf, verbOf } from "../http/attributes.ts";
import { negotiate } from "../http/negotiation.ts";
import type { Warnings } from "../http/warnings.ts";
import { serveOpenApi } from "../openapi/serve-openapi.ts";
import { groupResourceOf, type ServedResource } from "../resource/definition.ts";
import { serveCreate } from "../verbs/create.ts";
import { serveDeleteCollection } from "../verbs/delete-collection.ts";
import { serveDelete } from "../verbs/delete.ts";
import { serveGet } from "../verbs/get.ts";
import { serveList } from "../verbs/list.ts";
import { servePatch } from "../verbs/patch.ts";
import { serveScale } from "../verbs/scale.ts";
import { serveUpdate } from "../verbs/update.ts";
import { serveWatch } from "../verbs/watch.ts";
import { serveAdmin } from "./serve-admin.ts";

/** Authorizes and routes an authenticated request. Returns `undefined` if no handler serves the path. */
export async function dispatch(
  context: ApiContext,
  http: HttpRequest,
  { sender, warnings }: { readonly sender: UserInfo; readonly warnings: Warnings },
): Promise<HttpResponse | undefined> {
  const user = await impersonate(sender, http.headers, context.access);
  const mark = http.target.indexOf("?");
  const pathText = mark < 0 ? http.target : http.target.slice(0, mark);
  const query = new URLSearchParams(mark < 0 ? "" : http.target.slice(mark + 1));
  const path = parseApiPath(pathText);
  if (path === undefined) return undefined;
  if (path.kind === "other")
    return dispatchOther(context, http, { user, path: pathText, segments: path.segments, query });
  return dispatchResource(context, http, { user, path, query, warnings });
}

async function dispatchOther(
  context: ApiContext,
  http: HttpRequest,
  request: {
    readonly user: UserInfo;
    readonly path: string;
    readonly segments: readonly string[];
    readonly query: URLSearchParams;
  },
): Promise<HttpResponse | undefined> {
  const { path, query, segments, user } = request;
  const verb = http.method === "HEAD" ? "get" : http.method.toLowerCase();
  requireAccess(await context.access.authorizerFor(user), user, { kind: "path", verb, path });
  const admin = serveAdmin(context, http, { segments, query });
  if (admin !== undefined) return admin;
  const response =
    serveDiscovery(context, http, segments) ??
    serveOpenApi(context, http, { segments, query }) ??
    (await serveOpenId(context.signer, http, segments));
  if (response !== undefined && verb !== "get") throw methodNotAllowedHere();
  return response;
}

async function dispatchResource(
  context: ApiContext,
  http: HttpRequest,
  request: Pick<ApiRequest, "user" | "path" | "query" | "warnings">,
): Promise<HttpResponse | undefined> {
  const { query, user, warnings } = request;
  const path = request.path.watchPrefix ? withoutWatchPrefix(request.path, query) : request.path;
  const verb = request.path.watchPrefix ? "watch" : verbOf(http.method, path, query);
  if (verb === undefined)
    throw methodNotAllowed({ group: path.group, plural: path.plural }, http.method.toLowerCase());
  const authorizer = await context.access.authorizerFor(user);
  const requireVerb = (needed: string): void =>
    requireAccess(authorizer, user, attributesOf(path, needed, query));
  requireVerb(verb);

  const resource = context.registry.served(path);
  if (resource === undefined) return undefined;
  checkScope(resource, path, verb);

  const isStored = ownHandler(resource.definition, path.subresource) === undefined;
  const form = negotiate(http.headers["accept"], isStored);
  const { deprecationWarning } = resource.version;
  if (deprecationWarning !== undefined) warnings.add(deprecationWarning);
  const { group, plural } = resource.definition;
  context.requests.count({ user: user.username, verb, group, resource: plural });
  const scoped = writing.has(verb)
    ? {
        ...withWriteRecording(context, { http, query, user }),
        requester: { user, warnings, urlName: path.name },
      }
    : context;
  return serveVerb(scoped, { http, query, path, resource, user, form, warnings, requireVerb }, verb);
}

const writing = new Set(["create", "update", "patch", "delete", "deletecollection"]);

/** Returns a context that records the request's user and field manager in the ledger for each write. */
function withWriteRecording(
  context: ApiContext,
  request: { readonly http: HttpRequest; readonly query: URLSearchParams; readonly user: UserInfo },
): ApiContext {
  const writer = { user: request.user.username, manager: fieldManagerOf(request) };
  const objects = context.objects.withWriteListener((revision) => context.ledger.record(revision, writer));
  return { ...context, objects };
}

async function serveVerb(context: ApiContext, request: ApiRequest, verb: string): Promise<HttpResponse> {
  const { path, resource } = request;
  const { definition, version } = resource;
  if (path.subresource === "scale" && version.scale !== undefined) return serveScale(context, request, verb);
  const own = ownHandler(definition, path.subresource);
  if (path.subresource !== undefined) {
    const listed = version.subresources?.find(({ name }) => name === path.subresource);
    if (own !== undefined) {
      if (listed?.verbs.includes(verb) !== true) throw methodNotAllowed(groupResourceOf(definition), verb);
      return own(context, request, verb);
    }
    const known =
      path.subresource === "status"
        ? version.hasStatus
        : Object.hasOwn(definition.rules.subresources ?? {}, path.subresource);
    if (!known)
      throw listed === undefined ? unknownPath() : unsupported(`${definition.plural}/${listed.name}`);
    if (verb !== "get" && verb !== "update" && verb !== "patch")
      throw methodNotAllowed(groupResourceOf(definition), verb);
  } else if (!definition.rules.verbs.some((allowed) => allowed === verb)) {
    throw methodNotAllowed(groupResourceOf(definition), verb);
  }
  if (verb === "create" && path.name !== undefined) throw methodNotAllowed(groupResourceOf(definition), verb);
  if (path.name === undefined && (verb === "update" || verb === "patch")) {
    throw methodNotAllowed(groupResourceOf(definition), verb);
  }
  if (own !== undefined) return own(context, request, verb);
  switch (verb) {
    case "get":
      return serveGet(context, request);
    case "list":
      return serveList(context, request);
    case "watch":
      return serveWatch(context, request);
    case "create":
      return serveCreate(context, request);
    case "update":
      return serveUpdate(context, request);
    case "patch":
      return servePatch(context, request);
    case "delete":
      return serveDelete(context, request);
    case "deletecollection":
      return serveDeleteCollection(context, request);
    default:
      throw methodNotAllowed(groupResourceOf(definition), verb);
  }
}

/** 404 for a subresource that discovery lists but that needs a kubelet or a Pod network, such as `pods/log`. */
function unsupported(subresource: string): StatusError {
  const message = `${subresource} is not supported: this API server does not connect to nodes or Pods`;
  return new StatusError({ ...unknownPath().status, message });
}

/** Checks that the path matches the resource's scope. Only lists and watches may span all namespaces. */
function checkScope(resource: ServedResource, path: ApiRequest["path"], verb: string): void {
  const { namespaced } = resource.definition;
  if (!namespaced && path.namespace !== undefined) throw unknownPath();
  if (!namespaced || path.namespace !== undefined) return;
  if (path.name !== undefined) throw unknownPath();
  if (verb !== "list" && verb !== "watch") throw methodNotAllowed(groupResourceOf(resource.definition), verb);
}

/** Rewrites a legacy `/api/v1/watch/pods/x` as a watch of the collection with a field selector for the name. */
function withoutWatchPrefix(path: ApiRequest["path"], query: URLSearchParams): ApiRequest["path"] {
  const { name, ...collection } = path;
  if (name !== undefined)
    query.set(
      "fieldSelector",
      formatFieldSelector({ requirements: [{ field: "metadata.name", operator: "=", value: name }] }),
    );
  return { ...collection, watchPrefix: false };
}
