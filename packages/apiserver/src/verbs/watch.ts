import { StatusError, tooOldResourceVersion } from "@meridian/kube";
import { type HttpResponse, Wakeup } from "@meridian/runtime";
import type { ApiContext } from "../context/api-context.ts";
import type { ApiRequest } from "../http/api-request.ts";
import { respondBody } from "../http/respond.ts";
import { convertEvents } from "../objects/conversion.ts";
import { resourceVersionOf } from "../objects/resource-version.ts";
import { parseSelection, type Selection, selectionPrefix } from "../objects/selection.ts";
import type { ServedResource } from "../resource/definition.ts";
import { type Revision, StorageError, type WatchBatch, type WatchOptions } from "../storage/storage.ts";
import { parseWatchQuery, type WatchQuery } from "./list-options.ts";
import { waitForRevision } from "./list.ts";
import { WatchEncoder } from "./watch-encoder.ts";

/**
 * `GET` of a collection with `watch=1`.
 *
 * Once the parameters are validated, the 200 response headers are sent immediately. As in kube-apiserver, later
 * failures are sent as an ERROR event.
 */
export function serveWatch(context: ApiContext, request: ApiRequest): HttpResponse {
  const query = parseWatchQuery(request.query);
  const selection = parseSelection(request.resource, request.query);
  const encoder = new WatchEncoder(context, request, selection);
  const body = streamWatch(context, request, { query, selection, encoder });
  return respondBody(200, body, { contentType: "application/json", warnings: request.warnings });
}

interface Watch {
  readonly query: WatchQuery;
  readonly selection: Selection;
  readonly encoder: WatchEncoder;
}

/**
 * Streams events until the client disconnects or falls behind, the watch times out, the CRD changes or the server
 * closes.
 */
async function* streamWatch(
  context: ApiContext,
  request: ApiRequest,
  watch: Watch,
): AsyncGenerator<Uint8Array> {
  const ending = new AbortController();
  const end = (): void => ending.abort();
  const stopWatchingKind = context.registry.onChange(() => {
    const { definition } = request.resource;
    // The deletions that precede a CRD's removal must still be sent, because the client cannot list afterwards.
    if (context.registry.get(definition) !== definition) context.streams.afterPaused(end);
  });
  const stopWaitingForClose = context.streams.onClose(end);
  const { definition } = request.resource;
  const closed = context.requests.opened({
    user: request.user.username,
    verb: "watch",
    group: definition.group,
    resource: definition.plural,
  });
  const client = request.http.signal;
  client.addEventListener("abort", end, { once: true });
  if (client.aborted || context.closing.aborted) end();
  try {
    yield* streamEvents(context, request, { ...watch, signal: ending.signal });
  } catch (error) {
    const status = error instanceof StatusError ? error.status : undefined;
    if (status !== undefined) yield watch.encoder.error(status);
    else if (!ending.signal.aborted) throw error;
  } finally {
    end();
    stopWatchingKind();
    stopWaitingForClose();
    client.removeEventListener("abort", end);
    closed();
  }
}

async function* streamEvents(
  context: ApiContext,
  request: ApiRequest,
  watch: Watch & { readonly signal: AbortSignal },
): AsyncGenerator<Uint8Array> {
  const { resource } = request;
  const { start } = watch.query;
  const prefix = selectionPrefix(resource, watch.selection, request.path.namespace);
  let after: Revision;
  switch (start.kind) {
    case "after":
      after = start.revision;
      break;
    case "now":
      after = context.objects.storage.revision();
      break;
    case "state": {
      if (start.notOlderThan !== undefined) await waitForRevision(context, start.notOlderThan);
      const state = await context.objects.listRecords(resource, { prefix });
      after = state.revision;
      yield* watch.encoder.initial(state.records);
      if (start.marked && watch.query.bookmarks) {
        yield watch.encoder.bookmark(after, { initialEnd: true });
      }
    }
  }
  yield* followChanges(context, resource, { ...watch, prefix, after });
}

type Following = Watch & WatchOptions;

async function* followChanges(
  context: ApiContext,
  resource: ServedResource,
  watch: Following,
): AsyncGenerator<Uint8Array> {
  const { clock } = context.runtime;
  const source = openSource(context, watch)[Symbol.asyncIterator]();
  const wakeup = new Wakeup();
  const wake = (): void => wakeup.wake();
  watch.signal.addEventListener("abort", wake);

  const endsAt = clock.monotonicMs() + 1_000 * (watch.query.timeoutSeconds ?? defaultTimeoutSeconds(context));
  let bookmarkAt = nextBookmark(clock.monotonicMs(), endsAt);
  let cancelTimer = clock.after(Math.min(bookmarkAt, endsAt) - clock.monotonicMs(), wake);
  let progress = watch.after;
  let lastSent = watch.after;
  let arrived: IteratorResult<WatchBatch> | undefined;
  let failed: unknown;
  let reading = false;
  try {
    while (!watch.signal.aborted) {
      if (failed !== undefined) throw toStatusError(failed, watch);
      if (arrived !== undefined) {
        if (arrived.done === true) return;
        const batch = arrived.value;
        arrived = undefined;
        if (batch.progress > progress) progress = batch.progress;
        if (batch.events.length === 0) continue;
        const { convert } = resource.definition;
        let hasWritten = false;
        for (const chunk of watch.encoder.changes(
          convert ? await convertEvents(resource, batch.events) : batch.events,
        )) {
          hasWritten = true;
          yield chunk;
        }
        lastSent = progress;
        if (hasWritten) await context.streams.nextTurn();
        continue;
      }

      const now = clock.monotonicMs();
      if (now >= bookmarkAt || now >= endsAt) {
        if (watch.query.bookmarks && progress > lastSent) {
          lastSent = progress;
          yield watch.encoder.bookmark(progress);
        }
        if (now >= endsAt) return;
        bookmarkAt = nextBookmark(clock.monotonicMs(), endsAt);
        cancelTimer();
        cancelTimer = clock.after(Math.min(bookmarkAt, endsAt) - clock.monotonicMs(), wake);
        continue;
      }

      if (!reading) {
        reading = true;
        source.next().then(
          (result) => {
            reading = false;
            arrived = result;
            wake();
          },
          (error: unknown) => {
            failed = error ?? new Error("storage watch failed");
            wake();
          },
        );
      }
      await wakeup.wait();
    }
  } finally {
    cancelTimer();
    watch.signal.removeEventListener("abort", wake);
    await source.return?.();
  }
}

/** A watch from a compacted revision fails with Expired, which makes the client relist. */
function openSource(context: ApiContext, watch: Following): AsyncIterable<WatchBatch> {
  try {
    return context.objects.storage.watch({ prefix: watch.prefix, after: watch.after, signal: watch.signal });
  } catch (error) {
    throw toStatusError(error, watch, context.objects.storage.compactedRevision());
  }
}

function toStatusError(error: unknown, watch: Following, compacted: Revision = watch.after): unknown {
  if (!(error instanceof StorageError) || error.code !== "Compacted") return error;
  return tooOldResourceVersion(resourceVersionOf(watch.after), resourceVersionOf(compacted));
}

/**
 * Bookmarks are due every minute and shortly before the timeout. The caller sends a final one for any later progress.
 */
function nextBookmark(now: number, endsAt: number): number {
  const last = endsAt - lastBookmarkMs;
  return now < last ? Math.min(now + bookmarkEveryMs, last) : Number.POSITIVE_INFINITY;
}

const bookmarkEveryMs = 60_000;
const lastBookmarkMs = 2_000;

/** Randomized, so that clients that connected together do not all reconnect at once. */
function defaultTimeoutSeconds(context: ApiContext): number {
  return 1_800 * (1 + context.runtime.random.float());
}
