import { createHash } from "node:crypto";
import type { HttpRequest, HttpResponse } from "@meridian/runtime";
import { respondBody } from "./respond.ts";

/** A serialized document and its hash, which clients use as a cache key. */
export interface HashedDocument {
  /** Shared by all responses. */
  readonly bytes: Uint8Array;
  readonly hash: string;
}

export function hashed(text: string): HashedDocument {
  const bytes = new TextEncoder().encode(text);
  return { bytes, hash: createHash("sha256").update(bytes).digest("hex").toUpperCase() };
}

/** Responds with a document, or with 304 if the client has it. Its format depends on the `Accept` header. */
export function respondWithEtag(
  http: HttpRequest,
  document: HashedDocument,
  options: { readonly contentType?: string; readonly headers?: Readonly<Record<string, string>> } = {},
): HttpResponse {
  const headers = { ...options.headers, vary: "Accept", etag: `"${document.hash}"` };
  if (http.headers["if-none-match"] === headers.etag) return { status: 304, headers, body: new Uint8Array() };
  const response = respondBody(200, document.bytes, {
    contentType: options.contentType ?? "application/json",
  });
  return { ...response, headers: { ...response.headers, ...headers } };
}
