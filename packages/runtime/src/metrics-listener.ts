import type { Endpoint } from "./endpoint.ts";
import type { HttpHandler, HttpResponse, HttpServer, Network } from "./network.ts";

/** A source of metrics in the Prometheus text format, such as a prom-client `Registry`. */
export interface MetricsText {
  metrics(): Promise<string>;
  /** The same text in parts. If present, a scrape streams them, so that a large response is never in one buffer. */
  parts?(): Promise<AsyncIterable<string>>;
  readonly contentType: string;
}

/** The metrics and health checks of a process. */
export interface MetricsHandlerOptions {
  readonly registry: MetricsText;
  /**
   * Readiness check. Returns true if the process can serve (for example, zones are loaded, ports are bound and caches
   * are synced), otherwise false or the reason.
   */
  readonly ready: () => boolean | string;
  /** Problems that `/readyz` lists below its result, one per line. They do not change the status code. */
  readonly warnings?: (() => readonly string[]) | undefined;
  /** Liveness check. Any result other than true fails `/healthz`, which restarts the pod. Default: always true. */
  readonly alive?: () => boolean | string;
}

/** Options of {@link serveMetrics}. The listener uses plain HTTP, so expose its port only inside the cluster. */
export interface MetricsListenerOptions extends MetricsHandlerOptions {
  readonly listen: Endpoint;
}

/**
 * Serves `/metrics` in the Prometheus text format, `/healthz` (liveness) and `/readyz` (readiness).
 *
 * @throws NetworkError if the endpoint cannot be bound
 */
export function serveMetrics(
  runtime: { readonly network: Pick<Network, "serveHttp"> },
  options: MetricsListenerOptions,
): Promise<HttpServer> {
  return runtime.network.serveHttp({
    ...options.listen,
    handler: metricsHandler(options),
    bodyBytesMax: 1024,
    connectionsMax: 64,
    // Leaves room for probes, and limits the scrapes that take memory and time slices.
    busyConnectionsMax: 16,
    streamsMax: 16,
  });
}

/** Returns a handler for `/metrics`, `/healthz` and `/readyz`, for servers that also serve other paths. */
export function metricsHandler({
  registry,
  ready,
  warnings,
  alive = () => true,
}: MetricsHandlerOptions): HttpHandler {
  return async ({ method, target }) => {
    if (method !== "GET" && method !== "HEAD")
      return text(405, "method not allowed; use GET\n", { allow: "GET, HEAD" });
    switch (target.split("?")[0] ?? "") {
      case "/metrics":
        return metricsResponse(registry);
      case "/healthz":
        return probeResponse(alive(), "not alive");
      case "/readyz":
        return probeResponse(ready(), "not ready", warnings?.());
      default:
        return text(404, "not found; try /metrics, /healthz or /readyz\n");
    }
  };
}

async function metricsResponse(registry: MetricsText): Promise<HttpResponse> {
  const headers = { "content-type": registry.contentType, "cache-control": "no-store" };
  if (registry.parts === undefined) return text(200, await registry.metrics(), headers);
  return { status: 200, headers, body: encoded(await registry.parts()) };
}

async function* encoded(parts: AsyncIterable<string>): AsyncIterable<Uint8Array> {
  const encoder = new TextEncoder();
  for await (const part of parts) yield encoder.encode(part);
}

function probeResponse(
  state: boolean | string,
  otherwise: string,
  warnings: readonly string[] = [],
): HttpResponse {
  const details = warnings.map((warning) => `${warning}\n`).join("");
  if (state === true) return text(200, `ok\n${details}`);
  return text(503, state === false ? `${otherwise}\n${details}` : `${otherwise}: ${state}\n${details}`);
}

function text(status: number, body: string, headers: Record<string, string> = {}): HttpResponse {
  const bytes = new TextEncoder().encode(body);
  return {
    status,
    headers: {
      "content-type": "text/plain; charset=utf-8",
      "content-length": String(bytes.length),
      "cache-control": "no-store",
      ...headers,
    },
    body: bytes,
  };
}
