import type { Status } from "@meridian/kube";
import type { HttpResponse } from "@meridian/runtime";
import { stringify } from "yaml";
import { encodeJson } from "../json/json-text.ts";
import { boundedStatus } from "./bounded-status.ts";
import { type AcceptedForm, plainJson } from "./negotiation.ts";
import type { Warnings } from "./warnings.ts";

const encoder = new TextEncoder();
/** Writing YAML blocks every other request. This allows about 100,000 values, or a few MB of text. */
const yamlCostMax = 16_000_000;
const yamlValueCost = 100;

/** Builds a response in the negotiated format. */
export function respond(
  status: number,
  value: unknown,
  options: { readonly form?: AcceptedForm; readonly warnings?: Warnings | undefined } = {},
): HttpResponse {
  const form = options.form ?? plainJson;
  // JSON is valid YAML, and far faster to write.
  const isBlockStyle = form.syntax === "yaml" && yamlCostLeft(value, 0, yamlCostMax) >= 0;
  const text = isBlockStyle ? stringify(value) : `${encodeJson(value)}\n`;
  return respondText(status, text, { contentType: form.contentType, warnings: options.warnings });
}

/** Subtracts the cost of writing a value as indented YAML, and stops below zero. Each level copies and indents the text below it. */
function yamlCostLeft(value: unknown, depth: number, cost: number): number {
  let left = cost - yamlValueCost - depth * depth;
  if (typeof value === "string") return left - depth * value.length;
  if (typeof value !== "object" || value === null) return left;
  for (const [key, item] of Array.isArray(value) ? value.entries() : Object.entries(value)) {
    if (left < 0) break;
    left = yamlCostLeft(item, depth + 1, left - depth * String(key).length);
  }
  return left;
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
