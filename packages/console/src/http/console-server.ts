import {
  messageOf,
  type HttpHandler,
  type HttpRequest,
  type HttpResponse,
  type Runtime,
} from "@meridian/runtime";
import {
  checkCommand,
  checkSameOrigin,
  jsonBody,
  respondJson,
  respondText,
  secureHandler,
  servePageFile,
  StateStreams,
  type PageFiles,
} from "@meridian/web/internal";
import type { ConsoleBackend } from "../console-backend.ts";
import type { ConsoleError, ConsoleRoutes } from "../console-protocol.ts";
import { consoleActions } from "./console-actions.ts";
import { FleetUpdates } from "./fleet-updates.ts";

/** The maximum size of a request body, to pass to `serveHttp`. */
export const consoleBodyBytesMax: number = 64 * 1024;

const hoursMax = 365 * 24;

/** Options of `startConsoleServer`. */
export interface ConsoleServerOptions {
  readonly backend: ConsoleBackend;
  /** The files of `pageFolder`. */
  readonly page: PageFiles;
  /** Serves the routes under `/lab/`, such as the handler of a `LabServer`. */
  readonly lab: HttpHandler;
  /**
   * If set, everything is served under `/TOKEN/`, so that other users of this machine cannot act with the backend's
   * credentials. The token is not a cookie, because browsers send cookies to every port of a host. Compare it in
   * constant time.
   */
  readonly isToken?: ((given: string) => boolean) | undefined;
}

/** The console's HTTP handler. Disposing of it unsubscribes from the backend. */
export interface ConsoleServer extends Disposable {
  readonly handler: HttpHandler;
}

/** Serves the console at `/`, the informer lab at `/lab`, and the routes of `ConsoleRoutes` and `ConsoleEvents`. */
export function startConsoleServer(
  runtime: Pick<Runtime, "clock" | "random" | "log">,
  options: ConsoleServerOptions,
): ConsoleServer {
  const { backend, page, lab, isToken } = options;
  const { view } = backend;
  const updates = new FleetUpdates(runtime);
  const streams = new StateStreams(runtime.clock, updates);
  const actions = new Map(Object.entries(consoleActions(backend)));
  const refreshFaults = faultsRefresher(runtime, backend.faults, updates);

  updates.apply({ fleet: view.fleet(), rows: view.rows(), removed: [] });
  if (backend.faults !== undefined) updates.setFaults([]);
  void refreshFaults();
  const unsubscribe = view.subscribe((change) => {
    updates.apply(change);
    void refreshFaults();
  });

  async function answerApi(
    request: HttpRequest,
    path: string,
    query: URLSearchParams,
  ): Promise<HttpResponse> {
    const action = actions.get(`POST ${path}`);
    const refused = action === undefined ? checkSameOrigin(request) : checkCommand(request);
    if (refused !== undefined) return respondError(refused.status, refused.message);
    if (action !== undefined) {
      const result = await action(jsonBody(request));
      if (path === "api/fault") await refreshFaults();
      return respondJson(200, result);
    }
    if (!["api/events", "api/host", "api/history"].includes(path)) return respondError(404, "not found");
    if (request.method !== "GET") return respondError(405, "method not allowed; use GET");
    // A reconnecting EventSource repeats its URL, so the header is the newer of the two.
    if (path === "api/events")
      return streams.respond(
        request.signal,
        request.headers["last-event-id"] ?? query.get("after") ?? undefined,
      );
    if (path === "api/history") {
      const [hours, now] = [Number(query.get("hours") ?? 1), runtime.clock.now()];
      if (!(hours > 0 && hours <= hoursMax))
        return respondError(400, `hours must be above 0, and at most ${hoursMax}`);
      const history = view.history?.({
        since: now - hours * 3_600_000,
        host: query.get("host") ?? undefined,
      });
      return respondJson(200, { entries: [], traffic: [], missing: [], ...history, now });
    }
    const name = query.get("name") ?? "";
    if (name === "") return respondError(400, "name is required");
    const [detail, timeline] = await Promise.all([view.host(name), view.timeline(name)]);
    return respondJson(200, { ...detail, timeline } satisfies ConsoleRoutes["GET api/host"]["response"]);
  }

  async function answer(request: HttpRequest): Promise<HttpResponse> {
    let { target } = request;
    if (isToken !== undefined) {
      const given = /^\/([^/?#]*)/.exec(target)?.[1] ?? "";
      if (!isToken(given))
        return respondText(403, 'wrong or missing token; open the URL that "meridian console" printed');
      target = target.slice(1 + given.length);
      // The page's URLs are relative, so they need the slash.
      if (!target.startsWith("/"))
        return { ...respondText(308, "moved"), headers: { location: `/${given}/` } };
    }
    const [, path = "", query] = /^\/([^?#]*)(?:\?([^#]*))?/.exec(target) ?? [];
    if (path.startsWith("lab/")) return lab({ ...request, target });
    if (!path.startsWith("api/"))
      return servePageFile(page, { ...request, target: documents.get(path) ?? target });
    return answerApi(request, path, new URLSearchParams(query)).catch((error: unknown) => {
      const status = statusOf(error);
      if (status === 500) runtime.log.error("console request failed", { path, error });
      return respondError(status, messageOf(error));
    });
  }

  return { handler: secureHandler(answer, []), [Symbol.dispose]: unsubscribe };
}

const documents: ReadonlyMap<string, string> = new Map([
  ["", "/console.html"],
  ["lab", "/index.html"],
]);

/** See `ConsoleBackend`. An error without a code is a bug. */
function statusOf(error: unknown): number {
  const { code, cause } = (error ?? {}) as { readonly code?: unknown; readonly cause?: { code?: unknown } };
  if (code === undefined) return 500;
  if (code === "Usage") return 400;
  return code === 403 || cause?.code === 403 ? 403 : 502;
}

function respondError(status: number, error: string): HttpResponse {
  return respondJson(status, { error } satisfies ConsoleError);
}

/** Returns a function that publishes the faults in force. Lists run one at a time, and at most one waits. */
function faultsRefresher(
  { log }: Pick<Runtime, "log">,
  faults: ConsoleBackend["faults"],
  updates: FleetUpdates,
): () => Promise<void> {
  let latest = Promise.resolve();
  let isWaiting = false;
  return () => {
    if (faults === undefined || isWaiting) return latest;
    isWaiting = true;
    latest = latest
      .then(async () => {
        isWaiting = false;
        updates.setFaults(await faults.list());
      })
      .catch((error: unknown) => log.warn("cannot list the playground's faults", { error }));
    return latest;
  };
}
