import { badRequest, unknownPath, type ResourceType } from "@meridian/kube";
import type { HttpRequest } from "@meridian/runtime";
import { tryParseJson } from "@meridian/runtime/internal";

export interface FakeRequest {
  readonly method: string;
  readonly type: ResourceType;
  /** `undefined` for all namespaces or a cluster-scoped type. */
  readonly namespace: string | undefined;
  /** `undefined` for a collection request. */
  readonly name: string | undefined;
  readonly subresource: string | undefined;
  readonly query: URLSearchParams;
  readonly contentType: string;
  readonly body: Uint8Array;
  readonly signal: AbortSignal;
}

/** Parses a request, or names the resource if it is not in `types`. @throws StatusError 404 for any other path */
export function parseFakeRequest(
  request: HttpRequest,
  types: readonly ResourceType[],
): FakeRequest | { readonly unserved: string } {
  const [path = "", search = ""] = request.target.split("?");
  const segments = path.split("/").slice(1).map(decodeURIComponent);
  const core = segments[0] === "api";
  const [group, version, ...rest] = core ? ["", ...segments.slice(1)] : segments.slice(1);
  const isCollection = (plural: string | undefined): ResourceType | undefined =>
    types.find((type) => type.group === group && type.version === version && type.plural === plural);

  const namespaced = rest[0] === "namespaces" && isCollection(rest[2])?.namespaced === true;
  const [plural, name, subresource] = namespaced ? rest.slice(2) : rest;
  const type = isCollection(plural);
  if (type === undefined && plural !== undefined && (core || segments[0] === "apis")) {
    const [first, , behind] = rest;
    const ofNamespace = core && (behind === undefined || namespaceSubresources.has(behind));
    const requested = first === "namespaces" && !ofNamespace ? behind : first;
    return { unserved: kindText(request, `${requested} in ${core ? version : `${group}/${version}`}`) };
  }
  if (type === undefined || (name !== undefined && type.namespaced !== namespaced)) throw unknownPath();
  return {
    method: request.method,
    type,
    namespace: namespaced ? rest[1] : undefined,
    name,
    subresource,
    query: new URLSearchParams(search),
    contentType: (request.headers["content-type"] ?? "").split(";")[0] ?? "",
    body: request.body,
    signal: request.signal,
  };
}

const namespaceSubresources: ReadonlySet<string> = new Set(["status", "finalize"]);

/** Describes the requested resource, adding the kind from the body if there is one. */
function kindText({ body, method }: HttpRequest, collection: string): string {
  if (method !== "POST" && method !== "PUT") return collection;
  const { kind } = (tryParseJson(new TextDecoder().decode(body)) ?? {}) as { readonly kind?: unknown };
  return typeof kind === "string" ? `${kind} (${collection})` : collection;
}

/** @throws StatusError 400 */
export function jsonBody(request: FakeRequest): unknown {
  const value = tryParseJson(new TextDecoder().decode(request.body));
  if (value === undefined) throw badRequest("the request body is not valid JSON");
  return value;
}
