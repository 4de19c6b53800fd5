import { createHash } from "node:crypto";
import type { HttpRequest, HttpResponse } from "@meridian/runtime";
import { respondText } from "./respond.ts";

/** A serialized document and its hash, which clients use as a cache key. */
export interface HashedDocument {
  readonly text: string;
  readonly hash: string;
}

export function hashed(text: string): HashedDocument {
  return { text, hash: createHash("sha256").update(text).digest("hex").toUpperCase() };
}

/** Responds with a document, or with 304 if the client has it. Its format depends on the `Accept` header. */
export function respondWithEtag(
  http: HttpRequest,
  document: HashedDocument,
  options: { readonly contentType?: string; readonly headers?: Readonly<Record<string, string>> } = {},
): HttpResponse {
  const headers = { ...options.headers, vary: "Accept", etag: `"${document.hash}"` };
  if (http.headers["if-none-match"] === headers.etag) return { status: 304, headers, body: new Uint8Array() };
  const response = respondText(200, document.text, {
    contentType: options.contentType ?? "application/json",
  });
  return { ...response, headers: { ...response.headers, ...headers } };
}
