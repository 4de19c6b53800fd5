import type { Status } from "@meridian/kube";
import type { HttpResponse } from "@meridian/runtime";
import { stringify } from "yaml";
import { encodeJson } from "../json/json-text.ts";
import { boundedStatus } from "./bounded-status.ts";
import { type AcceptedForm, plainJson } from "./negotiation.ts";
import type { Warnings } from "./warnings.ts";

const encoder = new TextEncoder();

/** Builds a response in the negotiated format. */
export function respond(
  status: number,
  value: unknown,
  options: { readonly form?: AcceptedForm; readonly warnings?: Warnings | undefined } = {},
): HttpResponse {
  const form = options.form ?? plainJson;
  const text = form.syntax === "yaml" ? stringify(value) : `${encodeJson(value)}\n`;
  return respondText(status, text, { contentType: form.contentType, warnings: options.warnings });
}

export function respondText(
  status: number,
  text: string,
  options: { readonly contentType: string; readonly warnings?: Warnings | undefined },
): HttpResponse {
  return respondBody(status, encoder.encode(text), options);
}

/** Builds a response that is marked uncacheable, because responses depend on the user. */
export function respondBody(
  status: number,
  body: HttpResponse["body"],
  options: { readonly contentType: string; readonly warnings?: Warnings | undefined },
): HttpResponse {
  const warning = options.warnings?.header();
  return {
    status,
    headers: {
      "content-type": options.contentType,
      "cache-control": "no-cache, private",
      ...(warning !== undefined && { warning }),
    },
    body,
  };
}

/** Builds an error response. `retryAfterSeconds` is copied to `Retry-After`, because clients read the header. */
export function respondStatus(status: Status, warnings?: Warnings): HttpResponse {
  const response = respond(status.code, boundedStatus(status), { warnings });
  const retryAfter = status.details?.retryAfterSeconds ?? 0;
  if (retryAfter === 0) return response;
  return { ...response, headers: { ...response.headers, "retry-after": String(retryAfter) } };
}
