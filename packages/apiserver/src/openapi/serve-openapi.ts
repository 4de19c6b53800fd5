import { notAcceptable } from "@meridian/kube";
import type { HttpRequest, HttpResponse } from "@meridian/runtime";
import type { ApiContext } from "../context/api-context.ts";
import { type HashedDocument, respondWithEtag } from "../http/etag.ts";
import { parseAccept } from "../http/media-type.ts";
import { respond } from "../http/respond.ts";
import type { ResourceRegistry } from "../resource/registry.ts";
import { apiInfo, OpenApiDocuments } from "./documents.ts";

const documentsOf = new WeakMap<ResourceRegistry, OpenApiDocuments>();

/** Serves `/openapi/v2` and the documents under `/openapi/v3`. Returns `undefined` for any other path. */
export function serveOpenApi(
  context: ApiContext,
  http: HttpRequest,
  path: { readonly segments: readonly string[]; readonly query: URLSearchParams },
): HttpResponse | undefined {
  const [root, version, ...rest] = path.segments;
  if (root !== "openapi") return undefined;
  let documents = documentsOf.get(context.registry);
  if (documents === undefined)
    documentsOf.set(context.registry, (documents = new OpenApiDocuments(context.registry)));

  if (version === "v2" && rest.length === 0) {
    if (!isJsonAccepted(http) && accepts(http, isSwaggerProtobuf)) return emptySwagger();
    checkJsonAccepted(http);
    return respondWithEtag(http, documents.v2());
  }
  if (version !== "v3") return undefined;
  if (rest.length === 0) return respond(200, { paths: indexOf(documents) });

  const document = documents.v3(rest.join("/"));
  if (document === undefined) return undefined;
  checkJsonAccepted(http);
  const hash = path.query.get("hash");
  if (hash === null || hash === "") return respondWithEtag(http, document);
  if (hash !== document.hash) {
    return { status: 301, headers: { location: urlOf(rest.join("/"), document) }, body: new Uint8Array() };
  }
  const expires = new Date(context.runtime.clock.now() + yearMs).toUTCString();
  const headers = { "cache-control": "public, immutable, max-age=31536000", expires };
  return respondWithEtag(http, document, { headers });
}

const yearMs = 365 * 24 * 60 * 60 * 1_000;

function indexOf(documents: OpenApiDocuments): unknown {
  return Object.fromEntries(
    documents.paths().flatMap((path) => {
      const document = documents.v3(path);
      return document === undefined ? [] : [[path, { serverRelativeURL: urlOf(path, document) }]];
    }),
  );
}

function urlOf(path: string, document: HashedDocument): string {
  return `/openapi/v3/${path}?hash=${document.hash}`;
}

/** These documents are not served as protobuf. Clients that prefer it can fall back to JSON. */
function checkJsonAccepted(http: HttpRequest): void {
  if (!isJsonAccepted(http)) throw notAcceptable(["application/json"]);
}

const jsonTypes = new Set(["application/json", "application/*", "*/*"]);

function isJsonAccepted(http: HttpRequest): boolean {
  return accepts(http, (type) => jsonTypes.has(type));
}

function accepts(http: HttpRequest, matches: (type: string) => boolean): boolean {
  return parseAccept(http.headers["accept"]).some(({ type }) => matches(type));
}

const swaggerProtobuf = "application/com.github.proto-openapi.spec.v2.v1.0+protobuf";

/**
 * Clients request this type with `@` in place of the dot before `v1.0`. That is not a valid media type, and they reject
 * it in a response.
 */
function isSwaggerProtobuf(type: string): boolean {
  return type.replace("@", ".") === swaggerProtobuf;
}

/**
 * Returns a protobuf Swagger document without definitions. kubectl requests it for kinds that are missing from OpenAPI
 * v3. Given an empty document it reports the unknown kind; given an error it reports that it cannot validate.
 */
function emptySwagger(): HttpResponse {
  const field = (number: number, bytes: Uint8Array): Uint8Array =>
    Buffer.concat([Uint8Array.of((number << 3) | 2, bytes.length), bytes]);
  const text = (number: number, value: string): Uint8Array => field(number, new TextEncoder().encode(value));
  const info = Buffer.concat([text(1, apiInfo.title), text(2, apiInfo.version)]);
  const body = new Uint8Array(Buffer.concat([text(1, "2.0"), field(2, info), field(8, new Uint8Array())]));
  return { status: 200, headers: { "content-type": swaggerProtobuf, vary: "Accept" }, body };
}
