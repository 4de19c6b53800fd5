import { parseFieldSelector } from "@meridian/kube";
import type { RequestAttributes } from "../access/identity.ts";
import type { ApiPath } from "./api-path.ts";
import { isTrue } from "./query-flag.ts";

/** Returns the API verb of a resource request, or `undefined` if the HTTP method is not supported. */
export function verbOf(
  method: string,
  path: Extract<ApiPath, { kind: "resource" }>,
  query: URLSearchParams,
): string | undefined {
  switch (method) {
    case "GET":
    case "HEAD":
      if (path.watchPrefix || (isTrue(query.get("watch")) && path.subresource === undefined)) {
        if (path.name === undefined || path.watchPrefix) return "watch";
      }
      return path.name === undefined ? "list" : "get";
    case "POST":
      return "create";
    case "PUT":
      return "update";
    case "PATCH":
      return "patch";
    case "DELETE":
      return path.name === undefined ? "deletecollection" : "delete";
    default:
      return undefined;
  }
}

export function attributesOf(
  path: Extract<ApiPath, { kind: "resource" }>,
  verb: string,
  query: URLSearchParams,
): RequestAttributes {
  const name = path.name ?? (verb === "list" || verb === "watch" ? nameSelected(query) : undefined);
  const namespace = path.plural === "namespaces" && path.group === "" ? path.name : path.namespace;
  return {
    kind: "resource",
    verb,
    group: path.group,
    version: path.version,
    resource: path.plural,
    ...(path.subresource !== undefined && { subresource: path.subresource }),
    ...(namespace !== undefined && { namespace }),
    ...(name !== undefined && { name }),
  };
}

/** A list or watch with a `metadata.name` field selector is authorized for that name. */
function nameSelected(query: URLSearchParams): string | undefined {
  try {
    const { requirements } = parseFieldSelector(query.get("fieldSelector") ?? "");
    return (
      requirements.find(({ field, operator }) => field === "metadata.name" && operator === "=")?.value ||
      undefined
    );
  } catch {
    // The handler reports the invalid selector to users who may read the whole collection.
    return undefined;
  }
}
