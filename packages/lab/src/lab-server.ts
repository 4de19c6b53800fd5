import type { HttpHandler, HttpRequest, HttpResponse, Runtime } from "@meridian/runtime";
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
import { parseLabCommand, type LabCommandAnswer, type LabRefusalCode } from "./lab-commands.ts";
import { Lab } from "./lab/lab.ts";
import type { LabApiServer } from "./lab/lab-copy.ts";

/** The maximum size of a command's request body, to pass to `serveHttp`. */
export const labBodyBytesMax: number = 4 * 1024;

/** Options of `startLabServer`. */
export interface LabServerOptions {
  /** The API server must accept a token for each of `labUsers`, and must have no other permanent writer. */
  readonly apiServer: LabApiServer;
  /** The files of `pageFolder`. */
  readonly page: PageFiles;
  /** Host names that are allowed in the `Host` header, in addition to IP addresses and `localhost`. */
  readonly hostNames?: readonly string[];
}

/** A running lab and the HTTP handler that serves its page. */
export interface LabServer extends AsyncDisposable {
  readonly handler: HttpHandler;
}

/**
 * Starts the lab against an API server. Disposing of the lab stops its informers but not the API server.
 *
 * The API server must be Meridian's, because the lab uses its non-Kubernetes endpoints for history, request counts and
 * compaction. It must accept a token for each of `labUsers`.
 *
 * ```ts
 * await using lab = await startLabServer(runtime, { apiServer: { origin, tokenOf }, page });
 * await runtime.network.serveHttp({ address, port, handler: lab.handler, bodyBytesMax: labBodyBytesMax });
 * ```
 *
 * - `GET /` serves the page.
 * - `GET /lab/state` returns the current snapshot.
 * - `GET /lab/events` streams full snapshots as server-sent events named `state`. A slow reader may skip snapshots but
 *   always gets the latest. An idle stream sends an event named `ping` every 5 s.
 *   Beyond 32 open streams it returns 503 with `Retry-After`.
 * - `POST /lab/commands` runs a `LabCommand` and returns a `LabCommandAnswer`. Snapshots from its `counter` onward
 *   show the effect. A write that the API server rejects appears in the lab's log and is not a command error.
 */
export async function startLabServer(runtime: Runtime, options: LabServerOptions): Promise<LabServer> {
  const lab = await Lab.open(runtime, options.apiServer);
  const streams = new StateStreams(runtime.clock, {
    since: () => ({ name: "state", id: String(lab.state.counter), data: lab.state }),
    subscribe: (listener) => lab.subscribe(listener),
  });
  const context: ServerContext = { lab, streams, page: options.page };
  return {
    handler: secureHandler((request) => answer(context, request), options.hostNames ?? []),
    [Symbol.asyncDispose]: () => lab[Symbol.asyncDispose](),
  };
}

interface ServerContext {
  readonly lab: Lab;
  readonly streams: StateStreams;
  readonly page: PageFiles;
}

async function answer(context: ServerContext, request: HttpRequest): Promise<HttpResponse> {
  const [path = ""] = request.target.split(/[?#]/, 1);
  if (!path.startsWith("/lab/")) return servePageFile(context.page, request);

  if (path === "/lab/commands") {
    const refused = checkCommand(request);
    return refused === undefined
      ? answerCommand(context.lab, request)
      : respondText(refused.status, refused.message);
  }
  if (request.method !== "GET") return respondText(405, "method not allowed; use GET");
  const refused = checkSameOrigin(request);
  if (refused !== undefined) return respondText(refused.status, refused.message);
  if (path === "/lab/events") return context.streams.respond(request.signal);
  if (path === "/lab/state") return answerState(context.lab);
  return respondText(404, "not found");
}

async function answerState(lab: Lab): Promise<HttpResponse> {
  try {
    return respondJson(200, await lab.refresh());
  } catch {
    return respondText(503, "the API server did not respond");
  }
}

async function answerCommand(lab: Lab, request: HttpRequest): Promise<HttpResponse> {
  const parsed = parseLabCommand(jsonBody(request));
  const outcome: LabCommandAnswer = "command" in parsed ? await lab.do(parsed.command) : parsed;
  return respondJson("refusal" in outcome ? statusOf[outcome.refusal.code] : 200, outcome);
}

const statusOf: Readonly<Record<LabRefusalCode, number>> = {
  BadCommand: 400,
  NoSuchCopy: 404,
  NoSuchPod: 404,
  TooMany: 409,
  Unavailable: 503,
};
