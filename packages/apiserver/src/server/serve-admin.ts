import { badRequest, isJsonObject, methodNotAllowedHere } from "@meridian/kube";
import type { HttpRequest, HttpResponse } from "@meridian/runtime";
import { tryParseJson } from "@meridian/runtime/internal";
import type { ApiContext } from "../context/api-context.ts";
import { bodyText } from "../http/body.ts";
import { respond } from "../http/respond.ts";
import { rootKey } from "../objects/object-store.ts";
import { parseResourceVersion, resourceVersionOf } from "../objects/resource-version.ts";
import type { Revision, StorageEvent } from "../storage/storage.ts";

/**
 * Serves the admin endpoints, which are not part of the Kubernetes API: write history, request counts and compaction.
 * Returns `undefined` for any other path. The caller must have authorized the request.
 *
 * @throws StatusError 400, 405.
 */
export function serveAdmin(
  context: ApiContext,
  http: HttpRequest,
  request: { readonly segments: readonly string[]; readonly query: URLSearchParams },
): Promise<HttpResponse> | undefined {
  const [root, name, ...rest] = request.segments;
  if (root !== "meridian" || rest.length > 0) return undefined;
  if (name === "history") return serveHistory(context, http, request.query);
  if (name === "requests") return serveRequests(context, http);
  if (name === "compact") return serveCompact(context, http);
  return undefined;
}

/** A write that has not been compacted yet. */
export interface HistoryChange {
  readonly resourceVersion: string;
  readonly type: "created" | "changed" | "deleted";
  readonly group: string;
  readonly resource: string;
  readonly namespace?: string;
  readonly name: string;
  /** Unset for writes by the server itself and for writes that are no longer in the ledger. */
  readonly user?: string;
  readonly fieldManager?: string;
}

const changesDefault = 100;
const changesMax = 1_000;

/**
 * `GET /meridian/history?limit=N`: the latest changes, oldest first, and the oldest version that a watch can start at.
 */
async function serveHistory(
  context: ApiContext,
  http: HttpRequest,
  query: URLSearchParams,
): Promise<HttpResponse> {
  allowOnly(http, "GET");
  const limit = wholeNumber(query.get("limit") ?? String(changesDefault), "limit");
  const { storage } = context.objects;
  const newest = storage.revision();
  const compacted = storage.compactedRevision();
  const after = Math.max(compacted, newest - Math.min(limit, changesMax)) as Revision;
  const events = await eventsOf(context, { after, newest });
  return respond(200, {
    resourceVersion: resourceVersionOf(newest),
    compactedResourceVersion: resourceVersionOf(compacted),
    changes: events.map((event) => changeOf(context, event)),
  });
}

async function eventsOf(
  context: ApiContext,
  range: { readonly after: Revision; readonly newest: Revision },
): Promise<readonly StorageEvent[]> {
  const events: StorageEvent[] = [];
  if (range.after >= range.newest) return events;
  const stopping = new AbortController();
  const { storage } = context.objects;
  const watch = storage.watch({ prefix: rootKey, after: range.after, signal: stopping.signal });
  for await (const batch of watch) {
    for (const event of batch.events) if (event.revision <= range.newest) events.push(event);
    if (batch.progress >= range.newest) break;
  }
  stopping.abort();
  return events;
}

function changeOf(context: ApiContext, event: StorageEvent): HistoryChange {
  const key = event.type === "put" ? event.record.key : event.key;
  // Keys have the form `/registry/GROUP/PLURAL/[NAMESPACE/]NAME`.
  const [folderStart = "", folderEnd = "", ...rest] = key.slice(rootKey.length).split("/");
  const definition = context.registry.ofFolder(`${folderStart}/${folderEnd}`)?.definition;
  const name = rest.pop() ?? "";
  const writer = context.ledger.writerOf(event.revision);
  return {
    resourceVersion: resourceVersionOf(event.revision),
    type: event.type === "delete" ? "deleted" : event.previous === undefined ? "created" : "changed",
    group: definition?.group ?? folderStart,
    resource: definition?.plural ?? folderEnd,
    ...(rest[0] !== undefined && { namespace: rest[0] }),
    name,
    ...(writer !== undefined && { user: writer.user, fieldManager: writer.manager }),
  };
}

/** `GET /meridian/requests`: request counts and open watches by user, verb and resource. */
async function serveRequests(context: ApiContext, http: HttpRequest): Promise<HttpResponse> {
  allowOnly(http, "GET");
  return respond(200, { requests: context.requests.all() });
}

/**
 * `POST /meridian/compact`: compacts the history without changing current objects. `{"keep": 4}` keeps the last four
 * changes, `{"resourceVersion": "17"}` keeps those after version 17, and an empty body keeps none.
 */
async function serveCompact(context: ApiContext, http: HttpRequest): Promise<HttpResponse> {
  allowOnly(http, "POST");
  const { storage } = context.objects;
  const newest = storage.revision();
  const target = compactionTarget(bodyText(http), newest);
  if (target > newest) {
    throw badRequest(`resourceVersion ${target} is newer than the current resource version ${newest}`);
  }
  await storage.compact(target);
  return respond(200, { compactedResourceVersion: resourceVersionOf(storage.compactedRevision()) });
}

function compactionTarget(text: string, newest: Revision): Revision {
  if (text.trim() === "") return newest;
  const body = tryParseJson(text);
  if (body === undefined) throw badRequest("the request body is not valid JSON");
  if (!isJsonObject(body)) throw badRequest("the request body must be a JSON object");
  const { keep, resourceVersion, ...unknown } = body;
  const unknownField = Object.keys(unknown)[0];
  if (unknownField !== undefined)
    throw badRequest(`unknown field "${unknownField}": supported fields are keep and resourceVersion`);
  if (keep !== undefined && resourceVersion !== undefined)
    throw badRequest("keep and resourceVersion are mutually exclusive");
  if (resourceVersion !== undefined) {
    const revision = typeof resourceVersion === "string" ? parseResourceVersion(resourceVersion) : undefined;
    if (revision === undefined) throw badRequest("resourceVersion must be a string of decimal digits");
    return revision;
  }
  const kept = wholeNumber(JSON.stringify(keep ?? 0), "keep");
  return Math.max(0, newest - kept) as Revision;
}

function wholeNumber(text: string, name: string): number {
  const value = Number(text);
  if (/^\d{1,9}$/.test(text)) return value;
  throw badRequest(`${name} must be an integer from 0 to 999999999, got ${JSON.stringify(text)}`);
}

function allowOnly(http: HttpRequest, method: "GET" | "POST"): void {
  if (http.method === method || (method === "GET" && http.method === "HEAD")) return;
  throw methodNotAllowedHere();
}
