import { apiVersionOf, tooLargeResourceVersion, tooOldResourceVersion } from "@meridian/kube";
import type { KubeObject, ResourceType } from "@meridian/kube";
import type { Clock, HttpResponse } from "@meridian/runtime";
import { isSameCollection, withVersion, type RecordedWrite, type FakeHistory } from "./fake-history.ts";
import type { FakeRequest } from "./fake-request.ts";

/** Whether an object matches a request's namespace and selectors. */
export type Selects = (object: KubeObject) => boolean;

export interface OpenWatch {
  /** Sends a bookmark at the server's current version. */
  readonly bookmark: () => void;
  readonly end: () => void;
}

export interface WatchSource {
  readonly history: FakeHistory;
  readonly clock: Pick<Clock, "after">;
  readonly selects: Selects;
  readonly onOpen: (watch: OpenWatch) => void;
  readonly onEnd: (watch: OpenWatch) => void;
}

/** Serves a watch: the initial events if requested, then past changes, then live ones. @throws StatusError 410 */
export function watchResponse(request: FakeRequest, source: WatchSource): HttpResponse {
  const { history, selects } = source;
  const { query, type } = request;
  const streams = query.get("sendInitialEvents") === "true";
  const requested = query.get("resourceVersion") ?? "";
  // A watch without a version, or from 0, starts with the existing objects.
  const initial = streams || requested === "" || requested === "0";
  const from = initial ? history.version : Number(requested);
  if (from > history.version) throw tooLargeResourceVersion(requested, String(history.version));
  if (from < history.compactedAt) throw tooOldResourceVersion(requested, String(history.compactedAt));

  const lines: string[] = [];
  if (initial) {
    for (const object of history.stateAt(type, from).values()) {
      if (selects(object)) lines.push(lineOf("ADDED", object));
    }
    if (streams) lines.push(bookmarkLine(type, from, { "k8s.io/initial-events-end": "true" }));
  }
  for (const change of history.changesAfter(type, from)) lines.push(...changeLines(change, selects));
  return {
    status: 200,
    headers: { "content-type": "application/json" },
    body: watchBody(lines, request, source),
  };
}

/** Subscribes immediately, so that changes before the first read of the body are not lost. */
function watchBody(
  lines: string[],
  { type, query, signal }: FakeRequest,
  { history, clock, selects, onOpen, onEnd }: WatchSource,
): AsyncIterable<Uint8Array> {
  let wake = (): void => {};
  let ended = false;
  const send = (...more: readonly string[]): void => {
    lines.push(...more);
    wake();
  };
  const end = (): void => {
    if (ended) return;
    ended = true;
    stopObserving();
    cancelTimeout();
    signal.removeEventListener("abort", end);
    onEnd(watch);
    wake();
  };
  const watch: OpenWatch = { bookmark: () => send(bookmarkLine(type, history.version)), end };
  const stopObserving = history.observe((change) => {
    if (isSameCollection(change.type, type)) send(...changeLines(change, selects));
  });
  const seconds = Number(query.get("timeoutSeconds") ?? 0);
  const cancelTimeout = seconds > 0 ? clock.after(seconds * 1000, end) : () => {};
  onOpen(watch);
  signal.addEventListener("abort", end, { once: true });
  if (signal.aborted) end();

  return (async function* () {
    try {
      for (;;) {
        const line = lines.shift();
        if (line !== undefined) yield new TextEncoder().encode(line);
        else if (ended) return;
        else await new Promise<void>((resolve) => (wake = resolve));
      }
    } finally {
      end();
    }
  })();
}

/** The events for a change under a selector. An object that stops matching is reported as deleted. */
function changeLines({ object, before, version }: RecordedWrite, selects: Selects): readonly string[] {
  const was = before !== undefined && selects(before);
  const is = object !== undefined && selects(object);
  if (is) return [lineOf(was ? "MODIFIED" : "ADDED", object)];
  // A deletion carries the last state, with the version of the deletion.
  return was ? [lineOf("DELETED", withVersion(before, version))] : [];
}

function lineOf(type: string, object: unknown): string {
  return `${JSON.stringify({ type, object })}\n`;
}

function bookmarkLine(
  type: ResourceType,
  version: number,
  annotations?: Readonly<Record<string, string>>,
): string {
  const metadata = { resourceVersion: String(version), annotations };
  return lineOf("BOOKMARK", { apiVersion: apiVersionOf(type), kind: type.kind, metadata });
}
