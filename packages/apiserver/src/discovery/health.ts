import { methodNotAllowedHere } from "@meridian/kube";
import type { HttpRequest, HttpResponse } from "@meridian/runtime";
import type { ApiContext } from "../context/api-context.ts";
import { respond, respondText } from "../http/respond.ts";

/** The Kubernetes release whose API this server follows. */
export const serverVersion = {
  major: "1",
  minor: "36",
  gitVersion: "v1.36.0+meridian",
  gitCommit: "0000000000000000000000000000000000000000",
  gitTreeState: "clean",
  buildDate: "2026-01-01T00:00:00Z",
  goVersion: "none",
  compiler: "none",
  platform: "any/any",
} as const;

interface Server {
  readonly ready: Promise<void>;
  readonly context: ApiContext;
}

/** Serves the version and health endpoints, which need no credentials. Returns `undefined` for any other path. */
export async function servePublicPath(
  request: HttpRequest,
  server: Server,
): Promise<HttpResponse | undefined> {
  const [path = "", query = ""] = request.target.split("?", 2);
  const isVersion = path === "/version" || path === "/version/";
  const match = /^\/(healthz|livez|readyz)(?:\/([a-z-]+))?\/?$/.exec(path);
  if (!isVersion && match === null) return undefined;
  if (request.method !== "GET" && request.method !== "HEAD") throw methodNotAllowedHere();
  if (match === null) return respond(200, serverVersion);
  return respondHealth(match[1] ?? "", checksOf(server), {
    check: match[2],
    query: new URLSearchParams(query),
  });
}

interface Check {
  readonly name: string;
  /** Whether `/livez` includes it, which is right only if a restart would help. */
  readonly liveness: boolean;
  readonly run: () => Promise<boolean>;
}

function checksOf({ context, ready }: Server): readonly Check[] {
  const etcd = { name: "etcd", liveness: false, run: () => reachesEtcd(context) };
  return [
    { name: "ping", liveness: true, run: () => Promise.resolve(true) },
    ...(context.objects.storage.sync === undefined ? [] : [etcd]),
    { name: "poststarthook", liveness: false, run: () => hasResolved(ready) },
  ];
}

const etcdCheckTimeoutMs = 2_000;

function reachesEtcd({ objects, runtime }: ApiContext): Promise<boolean> {
  return new Promise((resolve) => {
    const stopTimer = runtime.clock.after(etcdCheckTimeoutMs, () => resolve(false));
    objects.storage
      .sync?.()
      .then(
        () => resolve(true),
        () => resolve(false),
      )
      .finally(stopTimer);
  });
}

async function hasResolved(ready: Promise<void>): Promise<boolean> {
  const pending = Symbol("pending");
  const settled = ready.then(
    () => true,
    () => false,
  );
  // `settled` needs one microtask to resolve even if `ready` already has, so the pending marker must take longer.
  const state = await Promise.race([settled, Promise.resolve().then(() => Promise.resolve(pending))]);
  return state === true;
}

async function respondHealth(
  endpoint: string,
  all: readonly Check[],
  options: { readonly check: string | undefined; readonly query: URLSearchParams },
): Promise<HttpResponse> {
  const { check, query } = options;
  const excluded = query.getAll("exclude");
  const relevant = all.filter(({ name, liveness }) => {
    if (check !== undefined) return name === check;
    return !excluded.includes(name) && (liveness || endpoint !== "livez");
  });
  const contentType = "text/plain; charset=utf-8";
  if (check !== undefined && relevant.length === 0)
    return respondText(404, "404 page not found\n", { contentType });

  const results = await Promise.all(relevant.map(async ({ name, run }) => ({ name, passed: await run() })));
  const failed = results.some(({ passed }) => !passed);
  if (!failed && !query.has("verbose")) return respondText(200, "ok", { contentType });
  const lines = results.map(({ name, passed }) =>
    passed ? `[+]${name} ok` : `[-]${name} failed: reason withheld`,
  );
  const verdict = failed ? `${endpoint} check failed` : `${endpoint} check passed`;
  return respondText(failed ? 500 : 200, `${[...lines, verdict].join("\n")}\n`, { contentType });
}
