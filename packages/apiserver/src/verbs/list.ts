import { expired, serviceUnavailable, tooLargeResourceVersion } from "@meridian/kube";
import type { HttpResponse } from "@meridian/runtime";
import type { ApiContext } from "../context/api-context.ts";
import type { ApiRequest } from "../http/api-request.ts";
import { collectionPrefix } from "../objects/object-store.ts";
import { resourceVersionOf } from "../objects/resource-version.ts";
import { parseSelection, recordFilter, type Selection, selectionPrefix } from "../objects/selection.ts";
import type { ServedResource } from "../resource/definition.ts";
import { type Revision, StorageError, type StoredRecord } from "../storage/storage.ts";
import { type ContinuePoint, formatContinue, parseContinue } from "./continue-token.ts";
import { type ListQuery, parseListQuery } from "./list-options.ts";
import { type ListPage, respondPage } from "./respond-page.ts";

/** `GET` of a collection. */
export async function serveList(context: ApiContext, request: ApiRequest): Promise<HttpResponse> {
  const selection = parseSelection(request.resource, request.query);
  const query = parseListQuery(request.query);
  const page = await listPage(context, request.resource, {
    namespace: request.path.namespace,
    selection,
    query,
  });
  return respondPage(context, request, page);
}

export interface ListRequest {
  readonly namespace: string | undefined;
  readonly selection: Selection;
  readonly query: ListQuery;
}

/**
 * Reads one page of matching objects in key order, all at the same revision.
 *
 * @throws StatusError 400, 410 (with a token to continue at the latest revision), 504.
 */
export async function listPage(
  context: ApiContext,
  resource: ServedResource,
  list: ListRequest,
): Promise<ListPage> {
  const { query, selection } = list;
  const collection = collectionPrefix(
    resource.definition,
    resource.definition.namespaced ? list.namespace : undefined,
  );
  const point = query.continueToken === undefined ? undefined : parseContinue(query.continueToken);
  const revision = point === undefined ? await revisionFor(context, query) : point.revision;
  if (revision !== undefined && revision > context.objects.storage.revision()) {
    throw tooLarge(context, revision);
  }
  const now = context.runtime.clock.now();
  const startedAt = point?.startedAt ?? now;
  const isStale = now - startedAt > continueLifetimeMs && revision !== context.objects.storage.revision();
  if (point !== undefined && isStale) throw continueExpired(point);
  try {
    return await readPage(context, resource, {
      collection,
      prefix: selectionPrefix(resource, selection, list.namespace),
      point: { after: point?.after ?? "", revision, startedAt },
      selection,
      limit: query.limit,
    });
  } catch (error) {
    if (!(error instanceof StorageError) || error.code !== "Compacted") throw error;
    if (point === undefined) throw expired(`The resourceVersion for the provided list is too old.`);
    throw continueExpired(point);
  }
}

/** A token expires as in kube-apiserver, even though a quiet store keeps its history for longer. */
const continueLifetimeMs = 5 * 60_000;

function continueExpired({ after }: ContinuePoint): Error {
  return expired(
    "The provided continue parameter is too old to display a consistent list result. You can start a new list without the continue parameter, or use the continue token in this response to retrieve the remainder of the results. Continuing with the provided token results in an inconsistent list - objects that were created, modified, or deleted between the time the first chunk was returned and now may show up in the list.",
    { continueToken: formatContinue({ after, revision: undefined }) },
  );
}

interface PageRead {
  readonly collection: string;
  readonly prefix: string;
  readonly point: ContinuePoint;
  readonly selection: Selection;
  readonly limit: number | undefined;
}

/**
 * `limit` counts matching objects, so with a selector the scan continues, in batches of doubling size, until the page
 * is full.
 */
async function readPage(context: ApiContext, resource: ServedResource, read: PageRead): Promise<ListPage> {
  const { collection, limit, selection } = read;
  const matches = recordFilter(context.objects, resource, selection);
  const records: StoredRecord[] = [];
  let { revision } = read.point;
  let after = read.point.after === "" ? undefined : `${collection}${read.point.after}`;
  let step = limit === undefined ? undefined : Math.min(limit, scanStepMax);
  for (;;) {
    const result = await context.objects.listRecords(resource, {
      prefix: read.prefix,
      limit: step,
      after,
      revision,
    });
    revision = result.revision;
    for (const [index, record] of result.records.entries()) {
      if (!matches(record)) continue;
      records.push(record);
      if (limit === undefined || records.length < limit) continue;
      const remaining = result.remaining + result.records.length - index - 1;
      return pageOf(records, {
        revision,
        startedAt: read.point.startedAt,
        after: record.key.slice(collection.length),
        remaining,
        exact: selection.everything,
      });
    }
    const last = result.records.at(-1);
    if (result.remaining === 0 || last === undefined)
      return { records, metadata: { resourceVersion: resourceVersionOf(revision) } };
    after = last.key;
    step = step === undefined ? undefined : Math.min(step * 2, scanStepMax);
  }
}

const scanStepMax = 10_000;

function pageOf(
  records: readonly StoredRecord[],
  end: {
    readonly revision: Revision;
    readonly startedAt: number | undefined;
    readonly after: string;
    readonly remaining: number;
    readonly exact: boolean;
  },
): ListPage {
  const { after, exact, remaining, revision, startedAt } = end;
  return {
    records,
    metadata: {
      resourceVersion: resourceVersionOf(revision),
      ...(remaining > 0 && { continue: formatContinue({ revision, after, startedAt }) }),
      ...(remaining > 0 && exact && { remainingItemCount: remaining }),
    },
  };
}

/** Returns the revision to read at, or `undefined` for the latest. */
async function revisionFor(context: ApiContext, query: ListQuery): Promise<Revision | undefined> {
  switch (query.version.kind) {
    case "newest":
      return undefined;
    case "not older":
      await waitForRevision(context, query.version.than);
      return undefined;
    case "exact":
      return query.version.at;
  }
}

/**
 * Waits briefly for the store to reach a revision that the client may have seen elsewhere.
 *
 * @throws StatusError 503, 504.
 */
export async function waitForRevision(context: ApiContext, revision: Revision): Promise<void> {
  const { clock } = context.runtime;
  const deadline = clock.monotonicMs() + revisionWaitMsMax;
  while (context.objects.storage.revision() < revision) {
    if (clock.monotonicMs() >= deadline) throw tooLarge(context, revision);
    await clock.sleep(revisionPollMs);
    if (context.closing.aborted) throw serviceUnavailable("the server is shutting down");
  }
}

const revisionWaitMsMax = 3_000;
const revisionPollMs = 100;

function tooLarge(context: ApiContext, revision: Revision): Error {
  return tooLargeResourceVersion(
    resourceVersionOf(revision),
    resourceVersionOf(context.objects.storage.revision()),
  );
}
