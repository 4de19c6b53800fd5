import { apiVersionOf, notAcceptable } from "@meridian/kube";
import type { HttpRequest, HttpResponse } from "@meridian/runtime";
import type { ApiContext } from "../context/api-context.ts";
import { hashed, respondWithEtag } from "../http/etag.ts";
import { parseAccept } from "../http/media-type.ts";
import { negotiate } from "../http/negotiation.ts";
import { respond } from "../http/respond.ts";
import type { ApiGroup } from "../resource/registry.ts";
import { aggregatedDiscovery } from "./aggregated-document.ts";
import { apiGroup, apiGroupList, apiResourceList, apiVersions } from "./legacy-documents.ts";

const rootPaths = [
  "/api",
  "/api/v1",
  "/apis",
  "/healthz",
  "/livez",
  "/openapi/v2",
  "/openapi/v3",
  "/readyz",
  "/version",
];

/** Serves `/` and the discovery documents under `/api` and `/apis`. Returns `undefined` for any other path. */
export function serveDiscovery(
  context: ApiContext,
  http: HttpRequest,
  segments: readonly string[],
): HttpResponse | undefined {
  const [root, ...rest] = segments;
  if (root === undefined) return respond(200, { paths: rootPaths });
  if (root !== "api" && root !== "apis") return undefined;
  const isCore = root === "api";
  const groups = context.registry.groups().filter(({ name }) => (name === "") === isCore);
  if (rest.length === 0) return respondRoot(http, groups, isCore ? apiVersions() : apiGroupList(groups));

  const [groupName, version] = isCore ? ["", ...rest] : rest;
  const group = groups.find(({ name }) => name === groupName);
  if (group === undefined) return undefined;
  const respondWith = (document: unknown): HttpResponse =>
    respond(200, document, { form: negotiate(http.headers["accept"], false) });
  if (version === undefined) return respondWith(apiGroup(group));
  const resources = group.versions.find(({ name }) => name === version)?.resources;
  return resources && respondWith(apiResourceList(apiVersionOf({ group: group.name, version }), resources));
}

const rootTypes = ["application/json", "application/yaml", "application/*", "*/*"];

/** Serves legacy or aggregated discovery, whichever comes first in the `Accept` header. */
function respondRoot(http: HttpRequest, groups: readonly ApiGroup[], legacy: unknown): HttpResponse {
  for (const { parameters, type } of parseAccept(http.headers["accept"])) {
    if (!rootTypes.includes(type)) continue;
    if (!parameters.has("as")) {
      const response = respond(200, legacy);
      return { ...response, headers: { ...response.headers, vary: "Accept" } };
    }
    const version = parameters.get("v");
    const isAggregated =
      parameters.get("as") === "APIGroupDiscoveryList" && parameters.get("g") === "apidiscovery.k8s.io";
    if (!isAggregated || (version !== "v2" && version !== "v2beta1")) continue;
    return respondWithEtag(http, hashed(JSON.stringify(aggregatedDiscovery(groups, version))), {
      contentType: `application/json;g=apidiscovery.k8s.io;v=${version};as=APIGroupDiscoveryList`,
      headers: { "cache-control": "public" },
    });
  }
  throw notAcceptable(["application/json"]);
}
