import { badRequest, isJsonObject } from "@meridian/kube";
import { tryParseJson } from "@meridian/runtime/internal";
import type { Revision } from "../storage/storage.ts";

/** Where the next page of a list begins. */
export interface ContinuePoint {
  /** The revision that all pages are read at, or `undefined` to continue at the latest. */
  readonly revision: Revision | undefined;
  /** Key of the last item sent, relative to the collection's prefix. */
  readonly after: string;
  /** When the first page at `revision` was read, in milliseconds since the epoch. */
  readonly startedAt?: number | undefined;
}

/** Encodes an opaque, URL-safe continue token. */
export function formatContinue(point: ContinuePoint): string {
  const token = {
    v: "meta.k8s.io/v1",
    rv: point.revision ?? -1,
    start: `${point.after}\0`,
    at: point.startedAt,
  };
  return Buffer.from(JSON.stringify(token)).toString("base64url");
}

/**
 * Parses a continue token. Tokens can be forged, so the start key must not escape the collection.
 *
 * @throws StatusError 400.
 */
export function parseContinue(token: string): ContinuePoint {
  const value = decodeToken(token);
  if (!isJsonObject(value)) throw notValid("not a JSON object");
  const { v, rv, start, at } = value;
  if (v !== "meta.k8s.io/v1") throw notValid("version must be meta.k8s.io/v1");
  if (typeof rv !== "number" || !Number.isSafeInteger(rv) || rv === 0 || rv < -1)
    throw notValid("invalid resourceVersion");
  if (typeof start !== "string" || start === "") throw notValid("missing start key");
  const after = start.endsWith("\0") ? start.slice(0, -1) : start;
  if (after.startsWith("/") || after.split("/").some((part) => part === ".." || part === ".")) {
    throw notValid("start key is outside the collection");
  }
  return {
    revision: rv === -1 ? undefined : (rv as Revision),
    after,
    startedAt: typeof at === "number" ? at : undefined,
  };
}

function decodeToken(token: string): unknown {
  if (token.length > tokenCharactersMax || !/^[A-Za-z0-9_-]+$/.test(token))
    throw notValid("not base64url, or too long");
  const value = tryParseJson(Buffer.from(token, "base64url").toString());
  if (value === undefined) throw notValid("not valid JSON");
  return value;
}

const tokenCharactersMax = 4_096;

function notValid(why: string): Error {
  return badRequest(`continue key is not valid: ${why}`);
}
